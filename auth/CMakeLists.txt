holdfast_module(auth LINK holdfast_base)
