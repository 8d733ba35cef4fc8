#pragma once

#include <kj/async.h>

#include "rpc/protocols/http/client.h"
#include "rpc/protocols/http/errors.h"
#include "schema/api.capnp.h"

namespace holdfast::rpc::http {

/// Creates a backup of this member and sends the file. `params` need not outlive the promise.
kj::Promise<void> serve_backup(Client& client, schema::Cluster::BackupParams::Reader params,
                               Response& response);

}  // namespace holdfast::rpc::http
