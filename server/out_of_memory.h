#pragma once

#include "server/options/options.h"

namespace holdfast::server {

constexpr int kOutOfMemory = 71;  ///< exit status

/// Makes a failed allocation on any thread log event=out_of_memory and end the process. Unwinding is not an
/// option: a command that is applied halfway would make this replica differ from the others.
void exit_when_out_of_memory(LogFormat format);

/// Applies to the threads that start afterwards. A resource limit counts a thread's whole stack, which is
/// usually 8 MiB.
void use_small_thread_stacks();

/// On the calling thread, a failed malloc() is logged and returns null instead.
void tolerate_failed_malloc_on_this_thread();

}  // namespace holdfast::server
