#include "cli/render/syntax.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text.h"
#include "cli/input_file.h"

namespace holdfast::cli {

namespace {

using Escaped = client::Result<std::string>;  // an error is the end of a sentence about the value

bool is_one_of(char byte, std::string_view bytes) { return bytes.find(byte) != std::string_view::npos; }
bool has_any(std::string_view text, std::string_view bytes) {
  return text.find_first_of(bytes) != std::string_view::npos;
}
bool is_name_byte(char byte) { return std::isalnum(static_cast<unsigned char>(byte)) != 0 || byte == '_'; }
bool is_word_of(std::string_view text, std::string_view marks) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [marks](char byte) {
    return is_name_byte(byte) || is_one_of(byte, marks);
  });
}

/// Where the program that reads the file is after the bytes so far.
struct Place {
  /// What is open, the innermost last: quotes, '#' for a comment, '{' for "${"; of a shell also '`', '(' for
  /// "$(", and '$' for "$'".
  std::string open = {};
  char previous = 0;  ///< 0 if it was escaped
  bool begins_word = true;
  bool follows_variable = false;
  bool follows_here_document = false;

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

void read_shell(Place& place, char byte) {
  const char inner = place.innermost();
  const bool is_code = inner == 0 || inner == '(';
  if (is_one_of(inner, "'$`")) {
    if (byte == (inner == '`' ? '`' : '\'')) place.open.pop_back();
  } else if (byte == '`' || (byte == '(' && place.previous == '$')) {
    place.open += byte;
  } else if (inner == '"') {
    if (byte == '"') place.open.pop_back();
  } else if (byte == '"' || byte == '\'') {
    place.open += byte == '\'' && place.previous == '$' ? '$' : byte;
  } else if (is_code && byte == '#' && place.begins_word) {
    place.open += byte;
  } else if (is_code && byte == '(' && (inner == '(' || place.previous == '(')) {
    place.open += byte;
  } else if (byte == ')' && inner == '(') {
    place.open.pop_back();
  } else if (byte == '<' && place.previous == '<') {
    place.follows_here_document = true;
  }
  place.begins_word = is_one_of(byte, " \t\n;&|(") || (byte == ')' && inner == 0);
}

void read_byte(Place& place, Syntax syntax, char byte) {
  if (place.innermost() == '#') {
    if (byte != '\n') return;
    place.open.pop_back();
  }
  if (place.follows_backslash()) {
    place.previous = 0;
    place.begins_word = place.begins_word && byte == '\n' && syntax == Syntax::kShell;
    return;
  }
  const bool is_literal = place.innermost() == '\'' && syntax != Syntax::kNginx;
  if (syntax == Syntax::kJson) {
    if (byte == '"') place.open = place.open.empty() ? "\"" : "";
    place.previous = byte;
    return;
  }
  if (byte == '{' && place.previous == '$' && !is_one_of(place.innermost(), "`$")) {
    place.open += byte;
  } else if (byte == '}' && place.innermost() == '{') {
    place.open.pop_back();
  } else if (byte != '\\' || is_literal) {
    (syntax == Syntax::kNginx     ? read_nginx
     : syntax == Syntax::kHaproxy ? read_haproxy
                                  : read_shell)(place, byte);
  }
  place.follows_variable = !is_literal && (byte == '$' || (place.follows_variable && is_name_byte(byte)));
  place.previous = is_literal || place.innermost() == '#' ? '\0' : byte;
}

std::string with_backslashes(std::string_view value, std::string_view special) {
  std::string text;
  for (const char byte : value) {
    if (is_one_of(byte, special)) text += '\\';
    text += byte;
  }
  return text;
}

/// For a shell and haproxy, in whose single quotes nothing is special but their end.
std::string in_single_quotes(std::string_view value, char quote) {
  std::string text;
  for (const char byte : value) text += byte == '\'' ? std::string("'\\''") : std::string(1, byte);
  return quote == '\'' ? text : "'" + text + "'";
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
                                                          : in_single_quotes(value, quote);
}

Escaped for_shell(std::string_view value, const Place& place) {
  if (place.follows_here_document)
    return invalid("comes after a here-document (<<): assign it to a variable earlier in the file");
  if (place.innermost() == '"') return with_backslashes(value, "\\\"$`");
  return is_word_of(value, ".:/@+-") ? std::string(value) : in_single_quotes(value, place.innermost());
}

Escaped for_json(const Piece& value, const Place& place) {
  if (!is_utf8(value.text)) return invalid("is not valid UTF-8, which JSON requires");
  std::string text;
  for (const char byte : with_backslashes(value.text, "\\\"")) {
    const auto code = static_cast<unsigned char>(byte);
    text += byte == '\n' ? "\\n" : code < 0x20 ? "\\u" + hex(code, 4) : std::string(1, byte);
  }
  return place.open.empty() && value.kind == Piece::Kind::kText ? '"' + text + '"' : text;
}

Escaped escape_at(const Piece& value, Syntax syntax, const Place& place, char next) {
  if (place.follows_backslash())
    return invalid("directly follows a backslash, which would break its quoting");
  if (syntax == Syntax::kJson) return for_json(value, place);
  if (value.text.find('\0') != std::string::npos)
    return invalid("contains a NUL byte, which only JSON can represent");
  if (place.innermost() == '#') {
    if (has_any(value.text, "\r\n")) return invalid("contains a newline, which would end the comment");
    return value.text;
  }
  if (place.follows_variable)
    return invalid("would become part of the preceding variable's name: write that variable as ${name}");
  if (has_any(place.open, "{(`$")) return invalid("is inside a substitution: assign it to a variable first");
  if (syntax == Syntax::kShell) return for_shell(value.text, place);
  return (syntax == Syntax::kNginx ? for_nginx : for_haproxy)(value.text, place, next);
}

}  // namespace

std::optional<Syntax> syntax_of_path(std::string_view path) {
  if (path.ends_with(".mustache")) path = path.substr(0, path.rfind('.'));
  if (path.ends_with(".json")) return Syntax::kJson;
  if (path.ends_with(".sh") || path.ends_with(".env")) return Syntax::kShell;
  for (; !path.empty(); path.remove_suffix(1)) {
    if (path.ends_with("nginx")) return Syntax::kNginx;
    if (path.ends_with("haproxy")) return Syntax::kHaproxy;
  }
  return std::nullopt;
}

client::Result<std::string> join_escaped(const std::vector<Piece>& pieces, Syntax syntax) {
  std::string file;
  Place place;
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
      text = escape_at(*piece, syntax, place, byte);
      if (!text) return invalid(piece->origin + " " + text.error().message);
    }
    for (const char byte : *text) read_byte(place, syntax, byte);
    file += *text;
  }
  return file;
}

}  // namespace holdfast::cli
