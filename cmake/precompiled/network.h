// asio and Cap'n Proto, for the modules that use net/ but not the server's state.
#pragma once

#include <capnp/message.h>
#include <capnp/rpc-twoparty.h>
#include <kj/async-io.h>
#include <kj/debug.h>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>

#include "cmake/precompiled/standard.h"
#include "schema/api.capnp.h"
