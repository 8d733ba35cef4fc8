#pragma once

#include <kj/async.h>

#include "base/result.h"
#include "client/cpp/link/engine.h"
#include "holdfast/transaction.h"

/// Thread: the I/O thread.
namespace holdfast::sdk {

kj::Promise<Result<client::TransactionResult>> transact(Engine& engine, client::Transaction transaction);
kj::Promise<Result<client::DryRunResult>> dry_run(Engine& engine, client::Transaction transaction,
                                                  client::DryRunResult::Growth earlier);

}  // namespace holdfast::sdk
