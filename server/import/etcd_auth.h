#pragma once

#include "base/result.h"
#include "server/import/bolt_reader.h"
#include "server/import/etcd_contents.h"

namespace holdfast::server {

/// Adds the snapshot's roles, users and authentication mode to `contents.auth`, through the validation that
/// a client's request would pass. Rejected parts become losses. Errors: as read_etcd_contents().
Result<void> read_etcd_auth(BoltReader& bolt, EtcdContents& contents);

}  // namespace holdfast::server
