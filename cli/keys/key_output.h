#pragma once

#include <string>
#include <vector>

#include "cli/moment.h"
#include "cli/output.h"
#include "holdfast/transaction.h"
#include "holdfast/types.h"

/// Keys as the commands show them.
namespace holdfast::cli {

/// "KEY = VALUE", without a line end.
std::string to_text(const client::KeyValue& entry);
/// One key asked for: the value alone, so that $(holdfast get KEY) is the value. A range: a line an entry.
std::string to_text(const client::GetResult& result, const client::GetOptions& asked,
                    std::uint64_t shown_before = 0);
/// `with_previous`: it was asked for.
std::string to_text(const client::WatchEvent& event, bool with_previous);

Json to_json(const client::KeyValue& entry);
Json to_json(const client::GetResult& result);
/// `with_previous`: it was asked for; null: the change created the key.
Json to_json(const client::WatchEvent& event, bool with_previous);

/// A table with what each change replaced. Long values are cut; JSON has them whole.
std::string to_text(const std::vector<client::WatchEvent>& changes, Moment now);
Json to_json(const std::vector<client::WatchEvent>& changes);

/// What a transaction did. A result has no names: they come from the steps that were asked for.
std::string to_text(const client::Transaction& asked, const client::TransactionResult& result);
Json to_json(const client::Transaction& asked, const client::TransactionResult& result);

}  // namespace holdfast::cli
