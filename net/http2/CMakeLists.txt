# Separate from net, which is part of the installed library, so that the library does not depend on nghttp2.
holdfast_module(net_http2 PRECOMPILED network LINK holdfast_net holdfast_nghttp2)
