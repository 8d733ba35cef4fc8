#include "rpc/protocols/consul/filter/expression.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <optional>

#include "base/limits.h"
#include "base/text.h"
#include "base/unicode.h"
#include "rpc/protocols/consul/filter/literals.h"

namespace holdfast::rpc::consul::filtering {

namespace {

constexpr std::size_t kMaxFilterBytes = 16 * limits::kKiB;
constexpr std::size_t kMaxFilterDepth = 32;
constexpr std::size_t kMaxComparisons = 128;
constexpr std::size_t kMaxPatterns = 8;
/// Of all patterns together. It bounds the time to compile them.
constexpr std::size_t kMaxPatternBytes = 512;
/// Counts towards kMaxPatternBytes, because a class such as \pL expands to hundreds of ranges.
constexpr std::size_t kUnicodeClassBytes = 64;
/// Of all patterns and substring searches together, weighted by scan_weight(). It bounds the time to match.
constexpr std::size_t kMaxScanCost = 500;
/// For one pattern's program and its cache of states. A larger cache makes the worst case slower.
constexpr std::int64_t kPatternMemoryBytes = 16 * limits::kKiB;

constexpr std::string_view kSpaces = " \t\r\n";
constexpr std::string_view kDigits = "0123456789";
constexpr std::string_view kNameCharacters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
constexpr std::string_view kLetters = kNameCharacters.substr(0, 52);

struct Spelling {
  std::string_view words;
  Operator op;
  bool is_negated = false;
  bool has_value_first = false;
};

/// A space stands for any whitespace, which is required there.
constexpr std::array<Spelling, 10> kSpellings = {{{"==", Operator::kEquals},
                                                  {"!=", Operator::kEquals, true},
                                                  {" contains ", Operator::kContains},
                                                  {" not contains ", Operator::kContains, true},
                                                  {" in ", Operator::kContains, false, true},
                                                  {" not in ", Operator::kContains, true, true},
                                                  {" matches ", Operator::kMatches},
                                                  {" not matches ", Operator::kMatches, true},
                                                  {" is empty", Operator::kIsEmpty},
                                                  {" is not empty", Operator::kIsEmpty, true}}};

/// A selector or a value. The operator determines which, because a bare word is also a value.
struct Operand {
  std::size_t position = 0;
  std::string text = {};
  std::vector<std::string> path = {};  ///< empty for a string or a number
};

/// Returns: the valid operators if `op` is not among them.
std::optional<std::string> other_operators(Type type, Operator op) {
  if (type == Type::kText && op == Operator::kIsEmpty) return "==, !=, in, contains or matches";
  if ((type == Type::kNumber || type == Type::kBool) && op != Operator::kEquals) return "== or !=";
  if (type == Type::kSet && op != Operator::kContains && op != Operator::kIsEmpty)
    return "in, contains or is empty";
  if (type == Type::kObjects && op != Operator::kIsEmpty)
    return "is empty, or select a field of its elements";
  return std::nullopt;
}

/// Grows with the most text that one item can have in the field. An instance can have 128 checks.
std::size_t scan_weight(const Field& field) {
  if (field.scope != Scope::kEachCheck || field.name == "Checks.Status" || field.name == "Checks.Type")
    return 1;
  return field.name == "Checks.Notes" ? 32 : 8;
}

std::size_t counted_pattern_bytes(std::string_view pattern) {
  std::size_t bytes = pattern.size();
  for (std::size_t at = 0; at + 1 < pattern.size(); ++at) {
    if (pattern[at] != '\\') continue;
    ++at;
    if (pattern[at] == 'p' || pattern[at] == 'P') bytes += kUnicodeClassBytes;
  }
  return bytes;
}

/// Recursive descent. It backtracks only within one operator, so its time is linear in the text.
///
///   or         = and {" or " and}
///   and        = unary {" and " unary}
///   unary      = "not " unary | "(" or ")" | comparison
///   comparison = operand operator [operand]
class Parser {
 public:
  Parser(std::string_view text, FilterShape shape) : text_(text), shape_(shape) {}

  Result<Expression> parse() {
    skip(kSpaces);
    auto root = parse_list(Expression::Kind::kOr, 0);
    skip(kSpaces);
    if (!root || at_ == text_.size()) return root;
    return expected("\"and\" or \"or\" between spaces, or the end of the filter");
  }

 private:
  Result<Expression> parse_list(Expression::Kind kind, std::size_t depth);
  Result<Expression> parse_unary(std::size_t depth);
  Result<Expression> parse_comparison();
  Result<Operand> parse_operand();
  Result<Operand> parse_path();
  Result<std::string> parse_string();
  Result<Selector> resolve(const Operand& operand, Operator op) const;
  /// Converts the comparison's text to the form that its operator and its selector need.
  Result<void> prepare_value(Comparison& comparison, std::size_t position);
  Result<void> compile_pattern(Comparison& comparison, std::size_t position);
  Result<void> add_scan_cost(std::size_t cost, std::size_t position);

  bool next_is(std::string_view characters) const {
    return at_ < text_.size() && characters.find(text_[at_]) != std::string_view::npos;
  }

  /// Returns: the skipped text.
  std::string_view skip(std::string_view characters) {
    const std::size_t start = at_;
    while (next_is(characters)) ++at_;
    return text_.substr(start, at_ - start);
  }

  /// Consumes all of `words` or nothing. A space matches one or more whitespace characters.
  bool accept(std::string_view words) {
    const std::size_t start = at_;
    const bool is_found = std::all_of(words.begin(), words.end(), [this](char letter) {
      return letter == ' ' ? !skip(kSpaces).empty() : at_ < text_.size() && text_[at_++] == letter;
    });
    if (!is_found) at_ = start;
    return is_found;
  }

  static std::unexpected<Error> invalid(std::size_t position, const std::string& problem) {
    return fail(Errc::kInvalidArgument,
                "invalid filter at byte " + std::to_string(position + 1) + ": " + problem);
  }

  std::unexpected<Error> expected(const std::string& what) const {
    const std::string found =
        at_ == text_.size() ? "the end" : "'" + abbreviated(text_.substr(at_), 24) + "'";
    return invalid(at_, "expected " + what + ", but found " + found);
  }

  const std::string_view text_;
  const FilterShape shape_;
  std::size_t at_ = 0;
  std::size_t comparisons_ = 0;
  std::size_t patterns_ = 0;
  std::size_t pattern_bytes_ = 0;
  std::size_t scan_cost_ = 0;
};

Result<Expression> Parser::parse_list(Expression::Kind kind, std::size_t depth) {
  const bool is_or = kind == Expression::Kind::kOr;
  Expression list{.kind = kind};
  do {
    auto operand = is_or ? parse_list(Expression::Kind::kAnd, depth) : parse_unary(depth);
    if (!operand) return operand;
    list.operands.push_back(std::move(*operand));
  } while (accept(is_or ? " or " : " and "));
  if (list.operands.size() == 1) return std::move(list.operands.front());
  return list;
}

Result<Expression> Parser::parse_unary(std::size_t depth) {
  if (depth > kMaxFilterDepth) {
    return invalid(at_, "parentheses and \"not\" can be nested at most " + std::to_string(kMaxFilterDepth) +
                            " deep; simplify the filter");
  }
  if (accept("not ")) {
    auto operand = parse_unary(depth + 1);
    if (!operand) return operand;
    Expression negation{.kind = Expression::Kind::kNot};
    negation.operands.push_back(std::move(*operand));
    return negation;
  }
  if (!accept("(")) return parse_comparison();
  skip(kSpaces);
  auto inner = parse_list(Expression::Kind::kOr, depth + 1);
  skip(kSpaces);
  if (!inner || accept(")")) return inner;
  return expected("\"and\" or \"or\" between spaces, or \")\"");
}

Result<Expression> Parser::parse_comparison() {
  if (++comparisons_ > kMaxComparisons) {
    return invalid(at_, "a filter can have at most " + std::to_string(kMaxComparisons) +
                            " comparisons; split it into several requests");
  }
  const auto left = parse_operand();
  if (!left) return fail(left.error());
  const std::size_t left_end = at_;
  skip(kSpaces);
  const bool is_symbol = next_is("=!");
  if (!is_symbol) at_ = left_end;
  const auto spelling = std::find_if(kSpellings.begin(), kSpellings.end(),
                                     [this](const Spelling& one) { return accept(one.words); });
  if (is_symbol || spelling == kSpellings.end()) skip(kSpaces);
  if (spelling == kSpellings.end())
    return expected("==, !=, or [not] in, [not] contains, [not] matches or is [not] empty between spaces");
  const auto right = spelling->op == Operator::kIsEmpty ? Result<Operand>(Operand()) : parse_operand();
  if (!right) return fail(right.error());

  auto selector = resolve(spelling->has_value_first ? *right : *left, spelling->op);
  if (!selector) return fail(selector.error());
  const Operand& value = spelling->has_value_first ? *left : *right;
  Comparison comparison{std::move(*selector), spelling->op, spelling->is_negated, value.text};
  if (const auto prepared = prepare_value(comparison, value.position); !prepared)
    return fail(prepared.error());
  return Expression{.comparison = std::move(comparison)};
}

Result<Operand> Parser::parse_operand() {
  if (next_is(kLetters)) return parse_path();
  const std::size_t start = at_;
  if (next_is("\"`")) {
    auto text = parse_string();
    if (!text) return fail(text.error());
    return Operand{start, std::move(*text)};
  }
  accept("-");
  const bool is_number = (accept("0") || !skip(kDigits).empty()) && (!accept(".") || !skip(kDigits).empty());
  if (is_number && (at_ == text_.size() || next_is(kSpaces) || next_is(")")))
    return Operand{start, std::string(text_.substr(start, at_ - start))};
  at_ = start;
  return expected("a selector, a number or a string in double quotes");
}

Result<Operand> Parser::parse_path() {
  Operand operand{.position = at_};
  operand.path.emplace_back(skip(kNameCharacters));
  while (next_is(".[")) {
    if (accept(".")) {
      if (!next_is(kLetters))
        return expected("a name that starts with a letter (write other keys as [\"key\"])");
      operand.path.emplace_back(skip(kNameCharacters));
      continue;
    }
    accept("[");
    skip(kSpaces);
    if (!next_is("\"`")) return expected("a key in double quotes");
    auto key = parse_string();
    if (!key) return fail(key.error());
    operand.path.push_back(std::move(*key));
    skip(kSpaces);
    if (!accept("]")) return expected("\"]\"");
  }
  if (next_is("-/:"))
    return invalid(at_, "put a value with this character in quotes, and write a key as [\"key\"]");
  operand.text = joined(operand.path, ".");
  return operand;
}

Result<std::string> Parser::parse_string() {
  const std::size_t start = at_;
  const std::size_t end = text_.find(text_[start], start + 1);
  if (end == std::string_view::npos) return invalid(start, "this string has no closing quote");
  at_ = end + 1;
  std::string content(text_.substr(start + 1, end - start - 1));
  if (text_[start] == '`') {
    std::erase(content, '\r');  // as in Go's raw strings
    return content;
  }
  if (auto decoded = unescape_string(content)) return std::move(*decoded);
  return invalid(start,
                 "this string has a newline or an invalid escape sequence; "
                 "put text with backslashes or double quotes between backticks");
}

Result<Selector> Parser::resolve(const Operand& operand, Operator op) const {
  const auto path = operand.path.empty() ? parse_pointer(operand.text) : operand.path;
  if (!path)
    return invalid(operand.position,
                   "expected a selector, but found a value; remove the quotes or swap the operands");
  auto selector = find_selector(*path, shape_);
  if (!selector) return invalid(operand.position, selector.error().message);
  if (const auto valid = other_operators(selector->field->type, op))
    return invalid(operand.position,
                   abbreviated(operand.text) + " does not support this operator; use " + *valid);
  return selector;
}

Result<void> Parser::prepare_value(Comparison& comparison, std::size_t position) {
  const Field& field = *comparison.selector.field;
  if (comparison.op == Operator::kMatches) return compile_pattern(comparison, position);
  if (field.type == Type::kText && comparison.op == Operator::kContains)
    return add_scan_cost(scan_weight(field), position);
  if (field.type == Type::kNumber) {
    const auto number = parse_integer(comparison.text);
    if (!number) return invalid(position, "expected an integer of at most 64 bits");
    comparison.number = *number;
  } else if (field.type == Type::kBool) {
    const auto truth = parse_boolean(comparison.text);
    if (!truth) return invalid(position, "expected true or false");
    comparison.number = *truth ? 1 : 0;
  }
  return {};
}

Result<void> Parser::compile_pattern(Comparison& comparison, std::size_t position) {
  pattern_bytes_ += counted_pattern_bytes(comparison.text);
  if (++patterns_ > kMaxPatterns || pattern_bytes_ > kMaxPatternBytes) {
    return invalid(position, "a filter can have at most " + std::to_string(kMaxPatterns) +
                                 " regular expressions, with " + std::to_string(kMaxPatternBytes) +
                                 " bytes in total; use fewer patterns and Unicode classes, or use ==");
  }
  RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(kPatternMemoryBytes);
  comparison.pattern = std::make_shared<const RE2>(comparison.text, options);
  const RE2& pattern = *comparison.pattern;
  if (pattern.error_code() == RE2::ErrorPatternTooLarge) return add_scan_cost(kMaxScanCost + 1, position);
  if (!pattern.ok())
    return invalid(position, "the regular expression is not valid: " + abbreviated(pattern.error()));
  return add_scan_cost(pattern.ProgramSize() * scan_weight(*comparison.selector.field), position);
}

Result<void> Parser::add_scan_cost(std::size_t cost, std::size_t position) {
  scan_cost_ += cost;
  if (scan_cost_ <= kMaxScanCost) return {};
  return invalid(position,
                 "regular expressions and substring searches can cost at most " +
                     std::to_string(kMaxScanCost) +
                     " instructions in total; use fewer repetitions and Unicode classes, or use ==");
}

}  // namespace

Result<Expression> parse_expression(std::string_view text, FilterShape shape) {
  if (text.size() > kMaxFilterBytes) {
    return fail(Errc::kInvalidArgument, "invalid filter: a filter can have at most " +
                                            std::to_string(kMaxFilterBytes) +
                                            " bytes; split it into several requests");
  }
  if (!is_utf8(text)) return fail(Errc::kInvalidArgument, "invalid filter: a filter must be UTF-8");
  return Parser(text, shape).parse();
}

}  // namespace holdfast::rpc::consul::filtering
