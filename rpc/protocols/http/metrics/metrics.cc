#include "rpc/protocols/http/metrics/metrics.h"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <utility>

namespace holdfast::rpc::http {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

ClientMetric& Metrics::add(std::string_view name, std::string_view help, MetricType type, Labels labels) {
  auto family = std::find_if(families_.begin(), families_.end(),
                             [name](const MetricFamily& known) { return known.name == name; });
  if (family == families_.end()) {
    family = families_.insert(family, MetricFamily{std::string(name), std::string(help), type, {}});
  }
  ClientMetric& metric = family->metric.emplace_back();
  metric.label = std::move(labels);
  return metric;
}

void Metrics::counter(std::string_view name, std::string_view help, double value, Labels labels) {
  add(name, help, MetricType::Counter, std::move(labels)).counter.value = value;
}

void Metrics::gauge(std::string_view name, std::string_view help, double value, Labels labels) {
  add(name, help, MetricType::Gauge, std::move(labels)).gauge.value = value;
}

std::string Metrics::text() const { return prometheus::TextSerializer().Serialize(families_); }

}  // namespace holdfast::rpc::http
