// The call layer, for the protocols and the server.
#pragma once

#include <capnp/dynamic.h>
#include <kj/compat/http.h>

#include "cmake/precompiled/network.h"
#include "net/event_loop.h"
#include "net/socket.h"
#include "rpc/call.h"
#include "rpc/call_sequence.h"
