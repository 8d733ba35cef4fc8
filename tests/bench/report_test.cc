#include "bench/report.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "bench/plot.h"
#include "tests/catch.h"

using namespace holdfast::bench;

namespace {

Summary some_summary() {
  Summary summary;
  for (std::uint64_t i = 1; i <= 1000; ++i) summary.latencies.record(10 * i);
  summary.count = 1000;
  summary.errors = 2;
  summary.elapsed = std::chrono::milliseconds(500);
  summary.extras.push_back({"writes", 7});
  return summary;
}

/// Heights of the curve's points, from left to right.
std::vector<double> curve_of(const std::string& drawing) {
  std::vector<double> heights;
  std::size_t at = drawing.find("points=\"") + 8;
  const std::size_t end = drawing.find('"', at);
  while (at + 1 < end) {
    const std::size_t comma = drawing.find(',', at);
    heights.push_back(std::stod(drawing.substr(comma + 1)));
    at = drawing.find(' ', comma) + 1;
  }
  return heights;
}

}  // namespace

TEST_CASE("the JSON object has the fields that scripts read, in order, then the operation's own") {
  const auto object = nlohmann::ordered_json::parse(json_line("watch", Load(), some_summary()));
  std::vector<std::string> keys;
  for (const auto& item : object.items()) keys.push_back(item.key());
  CHECK(keys == std::vector<std::string>{"op", "count", "errors", "seconds", "rate", "p50_us", "p99_us",
                                         "p999_us", "max_us", "writes", "client"});
  CHECK(object["op"] == "watch");
  CHECK(object["rate"] == 2000.0);
  CHECK(object["max_us"] == 10'000);
  CHECK(object["writes"] == 7);
}

TEST_CASE("the result says whether the client library was used") {
  Load load;
  CHECK(nlohmann::json::parse(json_line("put", load, Summary()))["client"] == "raw");
  CHECK(text_line("put", load, Summary()).find("put (raw calls): ") == 0);
  load.library = true;
  CHECK(nlohmann::json::parse(json_line("put", load, Summary()))["client"] == "library");
  CHECK(text_line("put", load, Summary()).find("put (client library): ") == 0);
}

TEST_CASE("a run without a success still prints numbers") {
  const auto object = nlohmann::json::parse(json_line("put", Load(), Summary()));
  CHECK(object["rate"] == 0.0);
  CHECK(object["p50_us"] == 0);
}

TEST_CASE("the plot's curve rises from the lowest latency to the highest") {
  const std::string drawing = draw("title", some_summary().latencies);
  CHECK(drawing.find(">title<") != std::string::npos);
  CHECK(drawing.find(">99.9 %<") != std::string::npos);
  const std::vector<double> heights = curve_of(drawing);
  REQUIRE(heights.size() > 100);
  CHECK(std::is_sorted(heights.rbegin(), heights.rend()));  // upwards is towards 0
  CHECK(heights.front() > heights.back() + 100);
}

TEST_CASE("an empty histogram can be plotted, and a file that cannot be written is named") {
  CHECK(curve_of(draw("nothing", Histogram())).size() > 1);
  const auto written = write_plot("/nonexistent/folder/plot.svg", "title", Histogram());
  REQUIRE_FALSE(written);
  CHECK(written.error().message.find("/nonexistent/folder/plot.svg") != std::string::npos);
}
