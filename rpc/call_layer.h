#pragma once

namespace holdfast::rpc {

struct ServiceContext;

/// The handle with which a member's calls are started. Only Call can look inside.
class CallLayer {
 public:
  CallLayer(ServiceContext& context) : service_(context) {}  // NOLINT(google-explicit-constructor): a handle

 private:
  friend class Call;

  ServiceContext& service_;
};

}  // namespace holdfast::rpc
