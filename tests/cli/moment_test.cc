#include "cli/moment.h"

#include <chrono>
#include <string>

#include "tests/catch.h"

namespace holdfast::cli {
namespace {

using Catch::Contains;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using std::chrono::sys_days;

constexpr sys_days kToday{
    std::chrono::year_month_day{std::chrono::year(2026), std::chrono::month(5), std::chrono::day(2)}};
constexpr Moment kNow = kToday + hours(10);  // 12:00 on the wall
constexpr milliseconds kRestOfSecond{999};

seconds two_hours_ahead(std::chrono::sys_seconds /*shown*/) { return hours(2); }

Moment read(const std::string& text) {
  const auto moment = parse_moment(text, kNow, two_hours_ahead);
  INFO(text);
  if (!moment) FAIL(moment.error().message);
  return *moment;
}

std::string refused(const std::string& text) {
  const auto moment = parse_moment(text, kNow, two_hours_ahead);
  INFO(text);
  REQUIRE_FALSE(moment.has_value());
  return moment.error().message;
}

TEST_CASE("an age counts back from now") {
  CHECK(read("now") == kNow);
  for (const char* text : {"2 hours ago", "2h", "2 hours", "120m", " 2 Hours  Ago ", "1h 60m",
                           "1 hour 60 minutes ago", "2hrs"}) {
    CHECK(read(text) == kNow - hours(2));
  }
  CHECK(read("1.5h") == kNow - minutes(90));
  CHECK(read("0.25 days ago") == kNow - hours(6));
  CHECK(read("90s") == kNow - seconds(90));
  CHECK(read("1500ms") == kNow - milliseconds(1500));
  CHECK(read("3 days ago") == kNow - hours(72));
  CHECK(read("1w") == kNow - hours(7 * 24));
}

TEST_CASE("a date and time without a zone are local") {
  CHECK(read("2026-05-01 12:00") == kNow - hours(24));
  CHECK(read("2026-05-01T12:00") == kNow - hours(24));
  CHECK(read("2026-05-01") == kToday - hours(26));
  CHECK(read("11:30") == kNow - minutes(30));
  CHECK(read("3:00") == kNow - hours(9));
  CHECK(read("2026-05-01 3:00") == kNow - hours(33));
}

TEST_CASE("today and yesterday are local dates") {
  CHECK(read("today") == kNow - hours(12));
  CHECK(read("Yesterday") == kNow - hours(36));
  CHECK(read("yesterday 3:00") == kNow - hours(33));
  CHECK(parse_moment("yesterday", kToday - hours(1), two_hours_ahead).value() == kNow - hours(36));
  CHECK_FALSE(parse_start("today 13:00", kNow, two_hours_ahead).has_value());
}

TEST_CASE("a zone is heeded, however it is written") {
  for (const char* text : {"2026-05-01T10:00Z", "2026-05-01 10:00 UTC", "2026-05-01t10:00z",
                           "2026-05-01T15:30+05:30", "2026-05-01 12:00 +0200", "2026-05-01 09:00-01"}) {
    CHECK(read(text) == kNow - hours(24));
  }
}

TEST_CASE("a time with seconds includes all of that second, unless it has a fraction") {
  CHECK(read("2026-05-01T10:00:03Z") == kNow - hours(24) + seconds(3) + kRestOfSecond);
  CHECK(read("2026-05-01T10:00:03.25Z") == kNow - hours(24) + milliseconds(3250));
  CHECK(read("2026-05-01T10:00:03.251999999999Z") == kNow - hours(24) + milliseconds(3251));
  CHECK(read("@1767225600.412") == Moment(milliseconds(1'767'225'600'412)));
  CHECK(read("@1767225600") == Moment(milliseconds(1'767'225'600'999)));
}

TEST_CASE("a very distant time does not overflow the library's clock") {
  using Clock = std::chrono::system_clock;
  CHECK(Clock::time_point(read("1026-01-01")) < Clock::time_point());
  CHECK(Clock::time_point(read("99999 weeks ago")) < Clock::time_point());
  CHECK(Clock::time_point(parse_end("9999-12-31", kNow, two_hours_ahead, {}).value()) > kNow);
}

TEST_CASE("what is shown is read as the same second") {
  const std::string shown = moment_text(kNow);
  CHECK(read(shown) == kNow + kRestOfSecond);
}

TEST_CASE("a period starts in the past, and can cross midnight or end in the future") {
  const auto start = [](const char* text) { return parse_start(text, kNow, two_hours_ahead); };
  const auto end = [](const char* text, std::optional<Moment> from) {
    return parse_end(text, kNow, two_hours_ahead, from).value();
  };
  CHECK(start("12:00:00").value() == kNow);
  CHECK(end("12:45", kNow) == kNow + minutes(45));
  CHECK(end("00:10", kNow) == kNow + hours(12) + minutes(10));
  CHECK(end("12:45", std::nullopt) == kNow + minutes(45));

  const Moment last_night = kNow - hours(12) - minutes(10);
  CHECK(start("23:50").value() == last_night);
  CHECK(end("23:55", last_night) == last_night + minutes(5));
  CHECK(end("00:10", last_night) == last_night + minutes(20));
  CHECK(end("2026-05-03 12:00", last_night) == kNow + hours(24));
  CHECK_FALSE(start("2026-05-03").has_value());
  CHECK_FALSE(start("24:00").has_value());
}

TEST_CASE("what could mean something else is refused") {
  for (const char* text : {"",
                           "ago",
                           "tomorrow",
                           "yesterday 3",
                           ":30",
                           "3:0",
                           "10",
                           "10M",
                           "1.h",
                           ".5h",
                           "-1h",
                           "05/01/2026",
                           "1.5.2026",
                           "01-05-26",
                           "2026-13-01",
                           "2026-02-30",
                           "2026-05-01 25:00",
                           "2026-05-01 12:60",
                           "2026-05-01 12",
                           "12:-5",
                           "9:00:60",
                           "9:00:03.",
                           "9:00.5",
                           "9:00 02",
                           "9:00+02:60",
                           "9:00+0299",
                           "9:00+02:",
                           "9:0:03",
                           "2026-05-01 12:00 CEST",
                           "2026-05-01 12:00+99",
                           "2 hours from now",
                           "@",
                           "@12x",
                           "9999999999h"}) {
    CHECK_THAT(refused(text), Contains("is not a valid time; use a form such as '2 hours ago'"));
  }
  CHECK_THAT(refused("2026-05-03"), Contains("in the future"));
  CHECK_THAT(refused("13:00"), Contains("in the future"));
  CHECK(read("12:04") == kNow + minutes(4));  // clocks differ a little
}

}  // namespace
}  // namespace holdfast::cli
