#pragma once

#include <cstddef>

#include "base/result.h"
#include "rpc/methods/keys.h"
#include "rpc/methods/transactions.h"
#include "schema/api.capnp.h"

/// Transactions and what they are answered with.
namespace holdfast::rpc {

/// Reads of ranges and what they are answered with, by themselves and as steps of a transaction.
GetRange read_get(schema::Config::Get::Reader get);
void write_get(const GetRange& get, schema::Config::Get::Builder out);

RangePage read_page(schema::Config::Range::Reader range);
void write_page(const RangePage& page, schema::Config::Range::Builder out);
/// About what it takes in a message.
std::size_t words_of(const RangePage& page);

/// Errors: kLimitExceeded, for one that is nested deeper than a message can be, or has more steps than any
/// member takes; kNotEnabled, for a step that this version does not know.
Result<Transact> read_transact(schema::Config::Transaction::Reader transaction);
void write_transact(const Transact& request, schema::Config::Transaction::Builder out);

TransactionAnswer read_transacted(schema::Config::Transacted::Reader transacted);
void write_transacted(const TransactionAnswer& answer, schema::Config::Transacted::Builder out);
/// About what it takes in a message.
std::size_t words_of(const TransactionAnswer& answer);

}  // namespace holdfast::rpc
