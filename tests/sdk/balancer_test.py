"""A client whose only endpoint is a load balancer."""
from failover import Failover
from routes import Balancer
from scenario import Scenario


class BalancerFailover(Failover, Scenario):
    route_type = Balancer
