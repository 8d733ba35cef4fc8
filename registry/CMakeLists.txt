holdfast_module(registry LINK holdfast_base)
