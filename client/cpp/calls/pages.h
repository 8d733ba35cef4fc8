#pragma once

#include <kj/async.h>

#include <functional>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/cpp/link/engine.h"
#include "schema/fields.h"

/// Reads a list page by page. Thread: the I/O thread.
namespace holdfast::sdk {

template <typename List>
struct ListPage {
  List list;
  std::string next;  ///< the cursor of the next page; empty on the last page
};

template <typename List>
struct PagedRead {
  std::string what;  ///< begins the message of an error
  /// Makes one attempt's request, with ask_for_page().
  std::function<Exchange<ListPage<List>>(const Attempt&, const std::string& cursor)> ask;
  void (*append)(List& all, List page);
  Duration extra_time{0};  ///< for the first page, in addition to the call timeout that each page gets
};

template <typename Item>
void append_items(std::vector<Item>& all, std::vector<Item> page) {
  all.insert(all.end(), std::make_move_iterator(page.begin()), std::make_move_iterator(page.end()));
}

/// `read` converts the response's `ok` to a List.
template <typename List, typename Params, typename Results, typename Read>
Exchange<ListPage<List>> ask_for_page(capnp::Request<Params, Results>&& request, const std::string& cursor,
                                      Read read) {
  request.initPage().setCursor(as_text(cursor));
  return ask_for_outcome<ListPage<List>>(kj::mv(request), [read](auto ok) {
    return ListPage<List>{read(ok), string_of(ok.getPage().getNext())};
  });
}

template <typename List>
kj::Promise<Result<List>> read_pages(Engine& engine, PagedRead<List> read, const std::string& cursor = {},
                                     List all = {}) {
  const bool is_first = cursor.empty();
  const Instant deadline = engine.call_deadline() + (is_first ? read.extra_time : Duration(0));
  auto page = engine.caller().call<ListPage<List>>(
      {read.what, session::Repeat::kRead, deadline},
      [ask = read.ask, cursor](const Attempt& attempt) { return ask(attempt, cursor); });
  return page.then([&engine, read = std::move(read), all = std::move(all),
                    is_first](Result<ListPage<List>> received) mutable -> kj::Promise<Result<List>> {
    if (!received) return Result<List>(fail(std::move(received).error()));
    if (is_first) {
      all = std::move(received->list);
    } else {
      read.append(all, std::move(received->list));
    }
    if (received->next.empty()) return Result<List>(std::move(all));
    return read_pages(engine, std::move(read), received->next, std::move(all));
  });
}

}  // namespace holdfast::sdk
