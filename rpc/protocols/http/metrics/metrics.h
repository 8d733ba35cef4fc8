#pragma once

#include <prometheus/metric_family.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/counters.h"
#include "rpc/protocol_context.h"

/// What /metrics says: counters of all layers and facts of the moment, as Prometheus reads them.
namespace holdfast::rpc::http {

using Labels = std::vector<prometheus::ClientMetric::Label>;

inline double number(const Counter& counter) { return static_cast<double>(counter.value()); }

/// The result of ReadMetrics, and the counters of the protocols.
struct MetricSources : MemberInfo {
  const Loop& loop;
  const Counters& counters;
  const AuditLog* audit;
};

/// Gathers values. Those of one name stand together, whatever the order in which they come.
class Metrics {
 public:
  void counter(std::string_view name, std::string_view help, double value, Labels labels = {});
  void gauge(std::string_view name, std::string_view help, double value, Labels labels = {});
  /// In seconds.
  template <typename Times>
  void histogram(std::string_view name, std::string_view help, const Times& times, Labels labels = {}) {
    prometheus::ClientMetric& metric = add(name, help, prometheus::MetricType::Histogram, std::move(labels));
    std::uint64_t count = 0;
    for (std::size_t bucket = 0; bucket < Times::kBounds; ++bucket) {
      count += times.count(bucket);
      metric.histogram.bucket.push_back({count, seconds(Times::bound(bucket))});
    }
    metric.histogram.sample_count = count + times.count(Times::kBounds);
    metric.histogram.sample_sum = seconds(times.sum());
  }

  /// In Prometheus' text format.
  std::string text() const;

 private:
  static double seconds(Duration time) { return std::chrono::duration<double>(time).count(); }
  prometheus::ClientMetric& add(std::string_view name, std::string_view help, prometheus::MetricType type,
                                Labels labels);

  std::vector<prometheus::MetricFamily> families_;
};

void add_etcd_metrics(const MetricSources& context, Metrics& out);      ///< under the names that etcd has
void add_holdfast_metrics(const MetricSources& context, Metrics& out);  ///< what etcd has no name for
void add_sharing_metrics(const MetricSources& context, Metrics& out);   ///< limits, quotas and users
void add_process_metrics(Metrics& out);                                 ///< as every client library has them

}  // namespace holdfast::rpc::http
