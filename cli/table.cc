#include "cli/table.h"

#include <algorithm>
#include <span>
#include <utility>

#include "cli/quoted_text.h"

namespace holdfast::cli {

Table::Table(std::vector<std::string> titles) : widths_(titles.size(), 0) { add(std::move(titles)); }

void Table::add(std::vector<std::string> row) {
  for (std::size_t column = 0; column < row.size(); ++column) {
    row[column] = printable(row[column]);
    widths_[column] = std::max(widths_[column], columns(row[column]));
  }
  rows_.push_back(std::move(row));
}

std::string Table::text() const {
  if (rows_.size() == 1) return "";
  std::string text;
  for (const auto& row : std::span(rows_).subspan(has_taken_titles_ ? 1 : 0)) {
    std::string line;
    for (std::size_t column = 0; column < row.size(); ++column) {
      line += row[column] + std::string(widths_[column] - columns(row[column]) + 2, ' ');
    }
    line.erase(line.find_last_not_of(' ') + 1);
    text += line + "\n";
  }
  return text;
}

std::string Table::take_text() {
  std::string taken = text();
  if (!taken.empty()) has_taken_titles_ = true;
  rows_.resize(1);
  return taken;
}

}  // namespace holdfast::cli
