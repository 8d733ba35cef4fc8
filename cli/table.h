#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::cli {

/// Columns as wide as their widest cell, two spaces apart; nothing at all without rows. Cells are
/// printable().
class Table {
 public:
  explicit Table(std::vector<std::string> titles);

  void add(std::vector<std::string> row);
  std::string text() const;
  /// For output that continues: returns and removes the rows. The titles are returned once, and a column
  /// never becomes narrower.
  std::string take_text();

 private:
  std::vector<std::vector<std::string>> rows_;  ///< the titles come first
  std::vector<std::size_t> widths_;
  bool has_taken_titles_ = false;
};

}  // namespace holdfast::cli
