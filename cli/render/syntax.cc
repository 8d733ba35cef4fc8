#include "cli/render/syntax.h"

#include <algorithm>
#include <utility>

#include "base/json_string.h"
#include "base/text.h"
#include "cli/input_file.h"
#include "cli/render/escaping.h"
#include "cli/render/shell_quoting.h"

namespace holdfast::cli {

namespace {

using Escaped = client::Result<std::string>;  // an error is the end of a sentence about the value

/// Where the program that reads the file is after the bytes so far.
struct Place {
  std::string open = {};  ///< the innermost last: a quote, '#' for a comment, or '{' for "${"
  char previous = 0;      ///< 0 if it was escaped
  bool begins_word = true;
  bool follows_variable = false;

  char innermost() const { return open.empty() ? '\0' : open.back(); }
  bool follows_backslash() const { return previous == '\\'; }
};

/// Quotes and comments begin only where a word does.
void read_nginx(Place& place, char byte) {
  if (place.open.empty() && place.begins_word && is_one_of(byte, "\"'#")) {
    place.open += byte;
  } else if (is_one_of(byte, "\"'") && byte == place.innermost()) {
    place.open.pop_back();
  }
  place.begins_word =
      place.open.empty() && (is_one_of(byte, " \t\r\n;{") || (place.begins_word && byte == '}'));
}

/// Quotes and comments begin anywhere. Quotes add nothing to a word.
void read_haproxy(Place& place, char byte) {
  if (place.open.empty() && is_one_of(byte, "\"'#")) {
    place.open += byte;
  } else if (byte == place.innermost()) {
    place.open.pop_back();
  } else {
    place.begins_word = place.open.empty() && is_one_of(byte, " \t\n");
  }
}

void read_byte(Place& place, Syntax syntax, char byte) {
  if (place.innermost() == '#') {
    if (byte != '\n') return;
    place.open.pop_back();
  }
  if (place.follows_backslash()) {
    place.previous = 0;
    place.begins_word = false;
    return;
  }
  const bool is_literal = place.innermost() == '\'' && syntax != Syntax::kNginx;
  if (syntax == Syntax::kJson) {
    if (byte == '"') place.open = place.open.empty() ? "\"" : "";
    place.previous = byte;
    return;
  }
  if (byte == '{' && place.previous == '$') {
    place.open += byte;
  } else if (byte == '}' && place.innermost() == '{') {
    place.open.pop_back();
  } else if (byte != '\\' || is_literal) {
    (syntax == Syntax::kNginx ? read_nginx : read_haproxy)(place, byte);
  }
  place.follows_variable = !is_literal && (byte == '$' || (place.follows_variable && is_name_byte(byte)));
  place.previous = is_literal || place.innermost() == '#' ? '\0' : byte;
}

/// `next`, here and below: the byte after the value; a line end at the end of the file.
Escaped for_nginx(std::string_view value, const Place& place, char next) {
  if (has_any(value, "$")) return invalid("contains a $, which nginx treats as a variable even in quotes");
  std::string text;
  for (const char byte : with_backslashes(value, "\\\"'")) {
    text += byte == '\n' ? "\\n" : byte == '\r' ? "\\r" : std::string(1, byte);
  }
  if (!place.open.empty()) return text;
  const bool is_word = place.begins_word && is_one_of(next, " \t\n;{)");
  if (!has_any(value, " \t\r\n;{}#\\\"'") && !(value.empty() && is_word)) return text;
  if (is_word) return '"' + text + '"';
  return invalid(
      "needs quotes, which nginx accepts only around a whole word: quote the whole word in the template");
}

Escaped for_haproxy(std::string_view value, const Place& place, char next) {
  if (has_any(value, "\r\n")) return invalid("contains a newline, which haproxy's syntax cannot represent");
  if (has_any(value, "%"))
    return invalid("contains a %, which starts an expression in haproxy even in quotes");
  const char quote = place.innermost();
  if (value.empty() && place.begins_word && (quote == 0 ? is_one_of(next, " \t\n#") : next == quote))
    return invalid("is empty, and haproxy ignores the rest of the line after an empty word");
  if (quote == '"') return with_backslashes(value, "\\\"$");
  return value.empty() || is_word_of(value, ".:/@+,=-[]") ? std::string(value)
                                                          : in_single_quotes(value, quote, R"('\'')");
}

Escaped for_json(const Piece& value, const Place& place) {
  std::string json;
  if (!write_json_string_if_utf8(value.text, json)) return invalid("is not valid UTF-8, which JSON requires");
  const bool needs_quotes = place.open.empty() && value.kind == Piece::Kind::kText;
  return needs_quotes ? json : json.substr(1, json.size() - 2);
}

/// Follows the output in one syntax, and escapes a value for the current position.
class Escaper {
 public:
  explicit Escaper(Syntax syntax) : syntax_(syntax) {}

  void read(char byte) {
    if (syntax_ == Syntax::kShell) return shell_.read(byte);
    if (syntax_ == Syntax::kEnv) return env_file_.read(byte);
    read_byte(place_, syntax_, byte);
  }

  Escaped escape(const Piece& value, char next) const {
    if (place_.follows_backslash()) return invalid(kFollowsBackslash);
    if (syntax_ == Syntax::kJson) return for_json(value, place_);
    if (value.text.find('\0') != std::string::npos)
      return invalid("contains a NUL byte, which only JSON can represent");
    if (syntax_ == Syntax::kShell) return shell_.escape(value.text);
    if (syntax_ == Syntax::kEnv) return env_file_.escape(value.text);
    if (place_.innermost() == '#') {
      if (has_any(value.text, "\r\n")) return invalid(kEndsComment);
      return value.text;
    }
    if (place_.follows_variable) return invalid(kExtendsVariable);
    if (has_any(place_.open, "{")) return invalid(kInsideSubstitution);
    return (syntax_ == Syntax::kNginx ? for_nginx : for_haproxy)(value.text, place_, next);
  }

 private:
  const Syntax syntax_;
  Place place_;  ///< for nginx, HAProxy and JSON
  ShellQuoting shell_;
  EnvFileQuoting env_file_;
};

}  // namespace

std::optional<Syntax> syntax_of_path(std::string_view path) {
  if (path.ends_with(".mustache")) path = path.substr(0, path.rfind('.'));
  if (path.ends_with(".json")) return Syntax::kJson;
  if (path.ends_with(".sh")) return Syntax::kShell;
  if (path.ends_with(".env")) return Syntax::kEnv;
  for (; !path.empty(); path.remove_suffix(1)) {
    if (path.ends_with("nginx")) return Syntax::kNginx;
    if (path.ends_with("haproxy")) return Syntax::kHaproxy;
  }
  return std::nullopt;
}

client::Result<std::string> join_escaped(const std::vector<Piece>& pieces, Syntax syntax) {
  std::string file;
  Escaper escaper(syntax);
  auto next = pieces.begin();  // the first piece after the current one that is not empty
  for (auto piece = pieces.begin(); piece != pieces.end(); ++piece) {
    Escaped text = piece->text;
    if (piece->kind != Piece::Kind::kVerbatim) {
      next = std::find_if(std::max(next, piece + 1), pieces.end(),
                          [](const Piece& one) { return !one.text.empty(); });
      // What a value begins with is not known before it is escaped, but it does not end the word.
      const char byte = next == pieces.end()                   ? '\n'
                        : next->kind == Piece::Kind::kVerbatim ? next->text[0]
                                                               : 'x';
      text = escaper.escape(*piece, byte);
      if (!text) return invalid(piece->origin + " " + text.error().message);
    }
    for (const char byte : *text) escaper.read(byte);
    file += *text;
  }
  return file;
}

}  // namespace holdfast::cli
