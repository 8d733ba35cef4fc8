#pragma once

#include "base/rows.h"
#include "registry/catalog/records.h"
#include "schema/catalog.capnp.h"
#include "state/reply.h"

/// Encodes the catalog's records for the log and the checkpoint. See schema/catalog.capnp.
namespace holdfast::state {

class RowReader;

// Each appends the cell that follows the row's key.
void add_cells(Row& row, const catalog::Shared<catalog::Node>& node);
void add_cells(Row& row, const catalog::Shared<catalog::Service>& service);
void add_cells(Row& row, const catalog::Shared<catalog::Check>& check);
void add_cells(Row& row, const catalog::Shared<catalog::Session>& session);

// Each reads that cell. After a failure, which `row` records, the result is an empty record.
catalog::Shared<catalog::Node> read_catalog_node(RowReader& row);
catalog::Shared<catalog::Service> read_catalog_service(RowReader& row);
catalog::Shared<catalog::Check> read_catalog_check(RowReader& row);
catalog::Shared<catalog::Session> read_catalog_session(RowReader& row);

void write_keys_edited(const KeysEdited& edited, schema::catalog::KeysEdited::Builder to);
KeysEdited read_keys_edited(schema::catalog::KeysEdited::Reader from);

}  // namespace holdfast::state
