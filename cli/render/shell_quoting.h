#pragma once

#include <string>
#include <string_view>

#include "holdfast/result.h"

/// Errors: kInvalidArgument, a phrase that follows the name of the value in a message.
namespace holdfast::cli {

/// Follows a script as dash and bash tokenize it, to quote a value at the current position. After a construct
/// that it cannot follow with certainty, or that shells read differently, it rejects every value.
class ShellQuoting {
 public:
  void read(char byte);
  client::Result<std::string> escape(std::string_view value) const;

  /// The innermost open construct: a quote, '#' for a comment, or 0 if there is none.
  char innermost() const { return open_.empty() ? '\0' : open_.back(); }
  bool is_at_word_start() const { return word_.empty(); }

 private:
  void read_escaped(char byte);
  void read_single_quoted(char byte);
  bool open_expansion(char byte);
  void read_code(char byte);
  void read_operator(char byte);
  void end_word(char delimiter);
  void give_up(const char* construct);

  /// The open constructs, the innermost last: a quote, '`', '#', '{' for ${, '$' for $', '(' for $(, 'p' for
  /// other parentheses inside $( or ((, and 'c' for a case command inside $(.
  std::string open_;
  std::string word_;           ///< the current word, in which '?' stands for a quoted or substituted part
  char previous_ = 0;          ///< 0 if it was quoted
  char command_start_ = '\n';  ///< the operator before the current word, or 0 if the word is an argument
  int subscripts_ = 0;         ///< the number of open brackets of name[
  bool is_in_array_ = false;   ///< name=( is open
  bool is_escaped_ = false;
  bool follows_variable_ = false;
  const char* uncertain_after_ = nullptr;
};

/// Follows a file that both a shell and systemd's EnvironmentFile= must read correctly. systemd recognizes a
/// quote only at the start of a value or directly after another quoted part.
class EnvFileQuoting {
 public:
  void read(char byte);
  client::Result<std::string> escape(std::string_view value) const;

 private:
  enum class State { kLineStart, kComment, kName, kValueStart, kUnquoted, kSingleQuoted, kDoubleQuoted };
  State next_state(char byte) const;

  ShellQuoting shell_;
  State systemd_ = State::kLineStart;
  bool is_escaped_ = false;
};

}  // namespace holdfast::cli
