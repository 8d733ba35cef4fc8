#include "cli/render/shell_quoting.h"

#include <array>
#include <utility>

#include "cli/input_file.h"
#include "cli/render/escaping.h"

namespace holdfast::cli {

namespace {

constexpr std::string_view kPlainMarks = ".:/@+-";
constexpr std::string_view kShellOperators = ";&|()<>\n";

/// The reserved words after which a command starts.
bool precedes_command(std::string_view word) {
  constexpr std::array<std::string_view, 9> kWords = {"if",    "then", "elif", "else", "while",
                                                      "until", "do",   "{",    "!"};
  return std::ranges::find(kWords, word) != kWords.end();
}

}  // namespace

void ShellQuoting::read(char byte) {
  if (innermost() == '#') {
    if (byte != '\n') return;
    open_.pop_back();
  }
  if (std::exchange(is_escaped_, false)) return read_escaped(byte);
  const char inner = innermost();
  if (byte == '\\' && inner != '\'') {
    is_escaped_ = true;
    return;
  }
  if (is_one_of(inner, "'$`")) return read_single_quoted(byte);
  if (open_expansion(byte)) {
    word_ = byte == '(' ? "" : "?";
  } else if ((inner == '"' && byte == '"') || (inner == '{' && byte == '}')) {
    open_.pop_back();
    word_ = "?";
  } else if (inner != '"' && is_one_of(byte, "\"'")) {
    open_ += byte == '\'' && previous_ == '$' ? '$' : byte;
    word_ = "?";
  } else if (inner != '"' && inner != '{') {
    read_code(byte);
  }
  const bool is_process_id = byte == '$' && previous_ == '$';
  follows_variable_ = (byte == '$' && !is_process_id) || (follows_variable_ && is_name_byte(byte));
  previous_ = is_process_id ? '\0' : byte;
}

void ShellQuoting::read_escaped(char byte) {
  if (byte == '\n') return;  // a line continuation can split any token
  if (byte == '\'' && innermost() == '$') give_up("\\' inside $'..'");
  word_ = "?";
  previous_ = 0;
  follows_variable_ = false;
}

/// Also reads backticks, inside which only the end matters.
void ShellQuoting::read_single_quoted(char byte) {
  if (byte == (innermost() == '`' ? '`' : '\'')) {
    open_.pop_back();
  } else if (is_one_of(byte, "}\"$`\\") && innermost() != '`') {
    // Inside "${..}", the shell and the operator decide whether a single quote is special.
    if (open_.size() > 2 && is_one_of(open_[open_.size() - 3], "\"{") && open_[open_.size() - 2] == '{')
      give_up("a single quote inside \"${..}\"");
  }
  previous_ = 0;
}

bool ShellQuoting::open_expansion(char byte) {
  if (byte == '[' && previous_ == '$') give_up("$[..]");
  if (byte != '`' && !(previous_ == '$' && is_one_of(byte, "({"))) return false;
  open_ += byte;
  if (byte == '(') command_start_ = byte;
  return true;
}

void ShellQuoting::read_code(char byte) {
  if (byte == '#' && word_.empty()) {
    // bash continues a word after <(..) and inside a pattern such as @(a|b).
    if (is_one_of(previous_, "()|<>")) give_up("a # directly after an operator");
    open_ += byte;
  } else if (is_one_of(byte, " \t")) {
    end_word(byte);
  } else if (is_one_of(byte, kShellOperators)) {
    end_word(byte);
    read_operator(byte);
  } else {
    if (byte == '[' && (subscripts_ > 0 || is_word_of(word_, "") || (is_in_array_ && word_.empty())))
      ++subscripts_;
    if (byte == ']' && subscripts_ > 0) --subscripts_;
    if (byte == '[') word_.clear();  // keeps the test above linear
    word_ += byte;
  }
}

void ShellQuoting::read_operator(char byte) {
  const char inner = innermost();
  command_start_ = is_one_of(byte, "<>") ? '\0' : byte;
  if (byte == '\n') subscripts_ = 0;
  if (byte == '<' && previous_ == '<') give_up("a here-document (<<)");
  if (byte == '(') {
    is_in_array_ = previous_ == '=';
    if (inner != 0 || previous_ == '(') open_ += 'p';
  } else if (byte == ')') {
    is_in_array_ = false;
    if (inner == '(' || inner == 'p') open_.pop_back();  // in a case command it ends a pattern
    if (inner == '(') word_ = "?";
  }
}

/// The patterns of a case command end with an unmatched ")", which must not be taken for the end of $(..).
void ShellQuoting::end_word(char delimiter) {
  if (word_.empty()) return;
  if (word_ == "case" && !open_.empty()) {
    if (command_start_ == 0 || !is_one_of(delimiter, " \t")) give_up("the word case inside $(..)");
    open_ += 'c';
  } else if (word_ == "esac" && innermost() == 'c') {
    if (!is_one_of(command_start_, ";\n")) give_up("the word esac inside $(..)");
    open_.pop_back();
  }
  if (command_start_ != 0) command_start_ = precedes_command(word_) ? ' ' : '\0';
  word_.clear();
}

void ShellQuoting::give_up(const char* construct) {
  if (uncertain_after_ == nullptr) uncertain_after_ = construct;
}

client::Result<std::string> ShellQuoting::escape(std::string_view value) const {
  if (uncertain_after_ != nullptr) {
    return invalid(std::string("comes after ") + uncertain_after_ +
                   ", where its quoting is not certain: assign it to a variable earlier in the file");
  }
  if (is_escaped_) return invalid(kFollowsBackslash);
  if (open_.find_first_not_of("\"'#") != std::string::npos) return invalid(kInsideSubstitution);
  if (innermost() == '#') {
    if (has_any(value, "\r\n")) return invalid(kEndsComment);
    return std::string(value);
  }
  if (follows_variable_) return invalid(kExtendsVariable);
  if (subscripts_ > 0 && !is_word_of(value, kPlainMarks))
    return invalid("is inside an array subscript, which bash evaluates even in quotes");
  if (innermost() == '"') return with_backslashes(value, "\\\"$`");
  if (is_word_of(value, kPlainMarks)) return std::string(value);
  return in_single_quotes(value, innermost(), R"('"'"')");
}

void EnvFileQuoting::read(char byte) {
  shell_.read(byte);
  if (std::exchange(is_escaped_, false)) return;
  systemd_ = next_state(byte);
  is_escaped_ = byte == '\\' && (systemd_ == State::kUnquoted || systemd_ == State::kDoubleQuoted);
}

/// Ref: parse_env_file_internal() in systemd's src/basic/env-file.c
EnvFileQuoting::State EnvFileQuoting::next_state(char byte) const {
  using enum State;
  if (systemd_ == kSingleQuoted) return byte == '\'' ? kValueStart : systemd_;
  if (systemd_ == kDoubleQuoted) return byte == '"' ? kValueStart : systemd_;
  if (is_one_of(byte, "\r\n")) return kLineStart;
  if (is_one_of(byte, " \t")) return systemd_;
  if (systemd_ == kLineStart) return is_one_of(byte, "#;") ? kComment : kName;
  if (systemd_ == kName) return byte == '=' ? kValueStart : kName;
  if (systemd_ == kValueStart) return byte == '\'' ? kSingleQuoted : byte == '"' ? kDoubleQuoted : kUnquoted;
  return systemd_;
}

client::Result<std::string> EnvFileQuoting::escape(std::string_view value) const {
  auto quoted = shell_.escape(value);
  if (!quoted) return quoted;
  const char quote = shell_.innermost();
  if (quote == '#' && value.ends_with('\\'))
    return invalid("ends with a backslash, which makes systemd skip the line after the comment");
  const State expected = quote == '\''  ? State::kSingleQuoted
                         : quote == '"' ? State::kDoubleQuoted
                                        : State::kValueStart;
  if (systemd_ == expected && quote != '#') return quoted;
  if (has_any(value, "\r\n")) {
    return invalid(
        "contains a newline at a position where systemd ignores quotes: put the variable's whole value in "
        "double "
        "quotes");
  }
  if (systemd_ != State::kUnquoted || quote == '#') return quoted;
  if (quote != 0) {
    if (*quoted == value) return quoted;
    return invalid("is in quotes that systemd ignores: put the variable's whole value in double quotes");
  }
  if (value.empty() && shell_.is_at_word_start()) return quoted;
  return with_backslashes(value, " \t!\"#$%&'()*,;<=>?[\\]^`{|}~");
}

}  // namespace holdfast::cli
