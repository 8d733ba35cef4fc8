#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/result.h"

/// Puts values into the text of a file so that each stays one value for the program that reads it.
namespace holdfast::cli {

/// kEnv: a file of variables that both a shell and systemd read.
enum class Syntax { kNginx, kHaproxy, kShell, kEnv, kJson };

/// By its ending, else by "nginx" or "haproxy" in it; the last of these counts.
std::optional<Syntax> syntax_of_path(std::string_view path);

/// A part of a file, before values are escaped.
struct Piece {
  enum class Kind {
    kVerbatim,  ///< the template's own text, and {{{x}}}
    kText,
    kNumber,  ///< or true or false: JSON has them without quotes
  };
  Kind kind = Kind::kVerbatim;
  std::string text = {};
  std::string origin = {};  ///< how a message names a value
};

/// Escapes each value for its place: in double quotes, in single ones, in a comment, or outside of these.
/// Errors: kInvalidArgument, with the origin of the first value that the syntax cannot hold there.
client::Result<std::string> join_escaped(const std::vector<Piece>& pieces, Syntax syntax);

}  // namespace holdfast::cli
