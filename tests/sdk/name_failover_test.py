"""The failovers of a client whose only endpoint is a name with the addresses of all members."""
from failover import Failover
from routes import OneName
from scenario import Scenario


class NameFailover(Failover, Scenario):
    route_type = OneName
