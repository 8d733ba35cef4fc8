#include "cli/keys/script.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "cli/input_file.h"
#include "cli/quoted_text.h"
#include "holdfast/result.h"

namespace holdfast::cli {

namespace {

struct Word {
  std::string text;
  bool quoted = false;

  /// For words of ours, in whatever case they are written. One in quotes is the user's own.
  bool is(std::string_view keyword) const;
  bool is_option() const { return !quoted && text.starts_with("--"); }
};

struct ScriptLine {
  std::size_t number = 0;  ///< of its first word; a text in quotes may go over several lines
  std::vector<Word> words = {};
};

constexpr std::string_view kNoBreakSpace = "\u00A0";  // comes with text that is copied from a page

class Lexer {
 public:
  explicit Lexer(std::string_view text) : rest_(text) {}

  /// Returns the next line that has words, or a line without words at the end of the text.
  client::Result<ScriptLine> next_line() {
    ScriptLine line;
    // No valid line is this long, so the reader rejects the line by its first words.
    constexpr std::size_t kMaxWords = 64;
    while (line.words.size() < kMaxWords) {
      skip_blanks();
      if (rest_.empty()) break;
      if (rest_.front() == '\n') {
        take(1);
        if (!line.words.empty()) break;
        continue;
      }
      if (line.words.empty()) line.number = line_;
      auto word = next_word();
      if (!word) return tl::unexpected(word.error());
      line.words.push_back(std::move(*word));
    }
    return line;
  }

 private:
  std::string_view take(std::size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    line_ += static_cast<std::size_t>(std::count(taken.begin(), taken.end(), '\n'));
    return taken;
  }

  /// How many bytes the blank at the front takes; 0: there is none.
  std::size_t blank_length() const {
    if (rest_.starts_with(kNoBreakSpace)) return kNoBreakSpace.size();
    return rest_.starts_with(' ') || rest_.starts_with('\t') ? 1 : 0;
  }

  bool is_at_end_of_word() const { return rest_.empty() || rest_.front() == '\n' || blank_length() != 0; }

  void skip_blanks() {
    while (const std::size_t length = blank_length()) take(length);
    if (rest_.starts_with('#')) take(std::min(rest_.find('\n'), rest_.size()));
  }

  client::Result<Word> next_word() {
    const std::size_t begin = line_;
    const auto wrong = [begin](const std::string& what) { return tl::unexpected(error_at(begin, what)); };
    const std::string_view typographic = typographic_quote(rest_);
    if (!typographic.empty())
      return wrong("replace the typographic quote " + std::string(typographic) + " with \" or '");
    if (rest_.front() != '"' && rest_.front() != '\'') {
      const std::string_view before = rest_;
      while (!is_at_end_of_word()) take(1);
      return Word{std::string(before.substr(0, before.size() - rest_.size()))};
    }
    Word word{"", true};
    if (rest_.front() == '\'') {
      const std::size_t end = rest_.find('\'', 1);
      if (end == std::string_view::npos) return wrong("the closing ' is missing");
      word.text = take(end + 1).substr(1, end - 1);
    } else {
      std::string_view after = rest_;
      auto text = take_quoted(after);
      if (!text) return wrong(text.error().message);
      word.text = std::move(*text);
      take(rest_.size() - after.size());
    }
    if (!is_at_end_of_word()) return wrong("missing space after the closing quote");
    return word;
  }

  std::string_view rest_;
  std::size_t line_ = 1;
};

bool Word::is(std::string_view keyword) const {
  const auto lower = [](char letter) {
    return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  };
  return !quoted && std::equal(text.begin(), text.end(), keyword.begin(), keyword.end(),
                               [&](char ours, char theirs) { return lower(ours) == theirs; });
}

using client::Compare;
using client::Result;

/// What a line may say, and how many words that takes without its options.
struct Form {
  std::string_view usage;
  std::size_t words;
};
constexpr Form kPut{"put KEY VALUE [--lease ID] [--prev]", 3};
constexpr Form kDelete{"del KEY [--prefix] [--prev]", 2};
constexpr Form kGet{"get KEY [--prefix] [--limit N] [--revision N] [--keys-only]", 2};
constexpr Form kThenLine{"then", 1};
constexpr Form kElseLine{"else", 1};
constexpr Form kIfValue{"if value KEY = VALUE [--prefix], or with != < >", 5};
constexpr Form kIfNumber{"if version|create|mod KEY = NUMBER [--prefix], or with != < >", 5};
constexpr Form kIfLease{"if lease KEY = ID [--prefix], or with !=", 5};
constexpr Form kIfMissing{"if missing KEY [--prefix]", 3};
constexpr Form kIfExists{"if exists KEY [--prefix]", 3};
constexpr Form kIfFree{"if lock NAME free", 4};
constexpr Form kIfHeld{"if lock NAME held with TOKEN", 6};

/// The words of one line, and what is wrong with them.
class Line {
 public:
  explicit Line(ScriptLine line) : line_(std::move(line)) {}

  tl::unexpected<client::Error> wrong(const std::string& what) const {
    return tl::unexpected(error_at(line_.number, what));
  }
  bool is(std::size_t index, std::string_view keyword) const {
    return index < line_.words.size() && line_.words[index].is(keyword);
  }
  const std::string& text(std::size_t index) const { return line_.words[index].text; }
  std::string shown(std::size_t index) const { return "\"" + printable_excerpt(text(index)) + "\""; }

  bool take_flag(std::string_view name) {
    const auto found = find_option(name);
    if (found == line_.words.end()) return false;
    line_.words.erase(found);
    return true;
  }

  /// The word after an option. Returns: nullopt if there is no such option.
  std::optional<std::string> take_value(std::string_view name) {
    const auto found = find_option(name);
    if (found == line_.words.end() || found + 1 == line_.words.end()) return std::nullopt;
    std::string value = std::move((found + 1)->text);
    line_.words.erase(found, found + 2);
    return value;
  }

  /// Call it when all options are taken.
  Result<void> check(const Form& form) const {
    const auto& words = line_.words;
    const auto option =
        std::find_if(words.begin(), words.end(), [](const Word& word) { return word.is_option(); });
    const std::string usage(form.usage);
    if (option != words.end())
      return wrong(printable_excerpt(option->text) + " is not a valid option here; expected " + usage);
    if (words.size() < form.words) {
      return wrong("missing argument; expected " + usage +
                   ". An argument that starts with # is a comment unless it is quoted");
    }
    if (words.size() > form.words) {
      return wrong(shown(form.words) + " is an extra argument; expected " + usage +
                   ". Quote text that contains spaces");
    }
    return {};
  }

  Result<std::uint64_t> number(const std::string& text) const {
    std::uint64_t value = 0;
    const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error == std::errc() && rest == text.data() + text.size()) return value;
    return wrong("\"" + printable_excerpt(text) + "\" is not a whole number");
  }

  Result<client::LeaseId> lease(const std::string& text) const {
    const auto value = client::parse_lease(text);
    if (value) return *value;
    return wrong("\"" + printable_excerpt(text) + "\" is not a lease ID (16 hexadecimal digits)");
  }

 private:
  std::vector<Word>::iterator find_option(std::string_view name) {
    return std::find_if(line_.words.begin(), line_.words.end(),
                        [name](const Word& word) { return word.is(name); });
  }

  ScriptLine line_;
};

Result<Compare::Is> read_relation(const Line& line, std::size_t index) {
  if (line.is(index, "=") || line.is(index, "==")) return Compare::Is::kEqual;
  if (line.is(index, "!=")) return Compare::Is::kNotEqual;
  if (line.is(index, "<")) return Compare::Is::kLess;
  if (line.is(index, ">")) return Compare::Is::kGreater;
  return line.wrong(line.shown(index) +
                    " is not a comparison operator; use =, !=, < or >, surrounded by spaces");
}

Result<Compare> read_lock_compare(const Line& line) {
  const bool is_free = line.is(3, "free");
  if (auto checked = line.check(is_free ? kIfFree : kIfHeld); !checked)
    return tl::unexpected(checked.error());
  if (is_free) return client::holds_lock(line.text(2), 0);
  if (!line.is(3, "held") || !line.is(4, "with")) {
    return line.wrong("expected " + std::string(kIfHeld.usage) + ", or " + std::string(kIfFree.usage));
  }
  return line.number(line.text(5)).map([&](std::uint64_t token) {
    return client::holds_lock(line.text(2), token);
  });
}

/// if missing, if exists.
Result<Compare> read_presence(Line& line, const Form& form, Compare::Is version_is) {
  const bool prefix = line.take_flag("--prefix");
  if (auto checked = line.check(form); !checked) return tl::unexpected(checked.error());
  return Compare{line.text(2), prefix, Compare::Of::kVersion, version_is};
}

Result<Compare> read_compare(Line& line) {
  if (line.is(1, "lock")) return read_lock_compare(line);
  if (line.is(1, "missing")) return read_presence(line, kIfMissing, Compare::Is::kEqual);
  if (line.is(1, "exists")) return read_presence(line, kIfExists, Compare::Is::kGreater);
  constexpr std::pair<std::string_view, Compare::Of> kOf[] = {{"value", Compare::Of::kValue},
                                                              {"version", Compare::Of::kVersion},
                                                              {"create", Compare::Of::kCreateRevision},
                                                              {"mod", Compare::Of::kModRevision},
                                                              {"lease", Compare::Of::kLease}};
  const auto* const of = std::find_if(std::begin(kOf), std::end(kOf),
                                      [&line](const auto& pair) { return line.is(1, pair.first); });
  if (of == std::end(kOf)) {
    return line.wrong(
        "\"if\" must be followed by value, version, create, mod, lease, missing, exists or lock, as in: if "
        "value KEY = VALUE");
  }
  const bool prefix = line.take_flag("--prefix");
  const bool is_value = of->second == Compare::Of::kValue;
  const bool is_lease = of->second == Compare::Of::kLease;
  if (auto checked = line.check(is_value ? kIfValue : is_lease ? kIfLease : kIfNumber); !checked) {
    return tl::unexpected(checked.error());
  }
  const auto is = read_relation(line, 3);
  if (!is) return tl::unexpected(is.error());
  Compare compare{line.text(2), prefix, of->second, *is};
  if (is_value) {
    compare.value = line.text(4);
    return compare;
  }
  const auto number = is_lease
                          ? line.lease(line.text(4)).map([](client::LeaseId lease) { return lease.value; })
                          : line.number(line.text(4));
  if (!number) return tl::unexpected(number.error());
  compare.number = *number;
  return compare;
}

Result<client::Step> read_put(Line& line) {
  client::PutStep step;
  step.previous = line.take_flag("--prev");
  const auto lease = line.take_value("--lease");
  if (auto checked = line.check(kPut); !checked) return tl::unexpected(checked.error());
  if (lease) {
    const auto id = line.lease(*lease);
    if (!id) return tl::unexpected(id.error());
    step.lease = *id;
  }
  step.key = line.text(1);
  step.value = line.text(2);
  return step;
}

Result<client::Step> read_delete(Line& line) {
  client::DeleteStep step;
  step.prefix = line.take_flag("--prefix");
  step.previous = line.take_flag("--prev");
  if (auto checked = line.check(kDelete); !checked) return tl::unexpected(checked.error());
  step.key = line.text(1);
  return step;
}

Result<client::Step> read_get(Line& line) {
  client::GetStep step;
  step.options.prefix = line.take_flag("--prefix");
  step.options.keys_only = line.take_flag("--keys-only");
  for (const auto& [name, target] :
       {std::pair("--limit", &step.options.limit), {"--revision", &step.options.revision}}) {
    const auto value = line.take_value(name);
    if (!value) continue;
    const auto number = line.number(*value);
    if (!number) return tl::unexpected(number.error());
    *target = *number;
  }
  if (auto checked = line.check(kGet); !checked) return tl::unexpected(checked.error());
  step.key = line.text(1);
  return step;
}

/// The lines from the first to the last.
class ScriptReader {
 public:
  Result<void> read(Line line) {
    if (line.is(0, "if")) return read_if(line);
    if (line.is(0, "then")) return begin_part(line, kThenLine, Part::kThen);
    if (line.is(0, "else")) return begin_part(line, kElseLine, Part::kElse);
    if (line.is(0, "put")) return add_step(line, read_put(line));
    if (line.is(0, "del")) return add_step(line, read_delete(line));
    if (line.is(0, "get")) return add_step(line, read_get(line));
    return line.wrong(line.shown(0) +
                      " is not a keyword; a line must start with if, then, else, put, del or get");
  }

  client::Transaction take() { return std::move(transaction_); }

 private:
  enum class Part { kIf, kThen, kElse };

  Result<void> read_if(Line& line) {
    if (part_ != Part::kIf || !transaction_.then.empty()) {
      return line.wrong("comparisons must come before \"then\" and before all operations");
    }
    if (transaction_.compares.size() == limits::kMostTransactionOperations)
      return too_many(line, "comparisons");
    return read_compare(line).map(
        [this](Compare compare) { transaction_.compares.push_back(std::move(compare)); });
  }

  Result<void> begin_part(const Line& line, const Form& form, Part part) {
    if (auto checked = line.check(form); !checked) return checked;
    if (part_ >= part) return line.wrong(std::string(form.usage) + " appears twice, or after else");
    if (transaction_.compares.empty()) {
      return line.wrong(std::string(form.usage) + " needs a comparison before it, such as: if missing KEY");
    }
    part_ = part;
    return {};
  }

  /// Without comparisons no "then" is needed.
  Result<void> add_step(const Line& line, Result<client::Step> step) {
    if (!step) return tl::unexpected(step.error());
    if (part_ == Part::kIf && !transaction_.compares.empty()) {
      return line.wrong("missing \"then\" line between the comparisons and the operations");
    }
    auto& branch = part_ == Part::kElse ? transaction_.otherwise : transaction_.then;
    if (branch.size() == limits::kMostTransactionOperations) return too_many(line, "operations in a branch");
    branch.push_back(std::move(*step));
    return {};
  }

  static Result<void> too_many(const Line& line, const std::string& items) {
    return line.wrong("no cluster accepts more than " + std::to_string(limits::kMostTransactionOperations) +
                      " " + items + "; split the transaction");
  }

  Part part_ = Part::kIf;
  client::Transaction transaction_;
};

}  // namespace

Result<client::Transaction> parse_script(std::string_view text) {
  Lexer lexer(text);
  ScriptReader reader;
  for (bool is_first = true;; is_first = false) {
    auto line = lexer.next_line();
    if (!line) return tl::unexpected(line.error());
    if (line->words.empty() && is_first)
      return tl::unexpected(error_at(1, "the transaction is empty; add an operation such as: put KEY VALUE"));
    if (line->words.empty()) return reader.take();
    if (auto read = reader.read(Line(*std::move(line))); !read) return tl::unexpected(read.error());
  }
}

}  // namespace holdfast::cli
