holdfast_module(net PRECOMPILED network LINK holdfast_base holdfast_tls holdfast_asio CapnProto::capnp-rpc CapnProto::capnp CapnProto::kj-async CapnProto::kj)
# linux/tcp.h has more than the C library's header of that name, which asio brings, and bears none beside it.
set_source_files_properties(traffic.cc PROPERTIES SKIP_PRECOMPILE_HEADERS ON SKIP_UNITY_BUILD_INCLUSION ON)
