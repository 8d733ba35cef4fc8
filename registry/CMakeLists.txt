holdfast_module(registry ONE_UNIT LINK holdfast_base)
