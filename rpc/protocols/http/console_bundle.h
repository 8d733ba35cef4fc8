#pragma once

#include <string_view>

namespace holdfast::rpc::http {

/// The files of the web console. All are empty if the program was built without the console.
struct ConsoleBundle {
  std::string_view page;
  std::string_view script;
  std::string_view style_sheet;
  std::string_view icon;
};

/// Defined in a file that console/CMakeLists.txt generates. Only holdfastd links that file, so a change of
/// the console relinks no other program.
ConsoleBundle embedded_console();

}  // namespace holdfast::rpc::http
