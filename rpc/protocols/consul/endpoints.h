#pragma once

#include "rpc/protocols/consul/exchange.h"

/// The handlers of the paths in endpoints.cc.
namespace holdfast::rpc::consul {

using Handler = Sent(Exchange& exchange);

// keys.cc
Handler get_keys, put_key, delete_keys, run_transaction;
// sessions.cc
Handler create_session, renew_session, destroy_session, get_session, get_sessions;
// registration.cc
Handler register_service, deregister_service, maintain_service, maintain_node, register_check,
    deregister_check, pass_check, warn_check, fail_check, update_check, register_in_catalog,
    deregister_from_catalog;
// discovery.cc
Handler get_agent_services, get_agent_service, get_agent_checks, get_service_names, get_catalog_service,
    get_nodes, get_node, get_service_health, get_service_checks, get_node_checks, get_checks_by_state;
// cluster.cc
Handler get_agent, get_members, get_leader, get_peers, get_raft_configuration;

}  // namespace holdfast::rpc::consul
