package holdfast

import (
	"maps"
	"net"
	"slices"
	"strconv"
)

// Health is the health of a service instance.
type Health string

// Instances that pass or warn receive traffic.
const (
	Passing  Health = "passing"
	Warning  Health = "warning"
	Critical Health = "critical"
)

// An Instance is an instance of a service. The file docs/guides/services.md describes the properties.
type Instance struct {
	ID       string // unique within the service
	Address  string // a host name or an IP address, without a port
	Port     int
	Ports    map[string]int // additional named ports
	Tags     []string
	Metadata map[string]string
	Zone     string
	Version  string
	Weight   int    // the relative share of traffic; Register treats 0 as 1
	Health   Health // Register treats an empty value as Passing
	Note     string // the reason for the health
	// StrictHealth keeps traffic away while the instance is critical, even if no other instance is available.
	StrictHealth bool
}

// A Backend is an instance with the details that a load balancer with its own connections needs.
type Backend struct {
	Instance
	// Lease changes when another process registers the instance. It is 0 if the lease is unknown or absent.
	Lease uint64
	// Proximity is higher the nearer the instance's zone is to ResolverOptions.Near.
	Proximity int
}

// HostPort returns the address and the port in the form that net.Dial accepts.
func (i Instance) HostPort() string { return net.JoinHostPort(i.Address, strconv.Itoa(i.Port)) }

// wire copies the slices and maps, so the application may change them later.
func (i Instance) wire() object {
	var ports []object
	for _, name := range slices.Sorted(maps.Keys(i.Ports)) {
		ports = append(ports, object{"name": name, "port": i.Ports[name]})
	}
	o := object{"id": i.ID, "address": i.Address, "port": i.Port}
	o.setIf(ports != nil, "ports", ports)
	o.setIf(len(i.Tags) > 0, "tags", slices.Clone(i.Tags))
	o.setIf(len(i.Metadata) > 0, "metadata", wireMetadata(i.Metadata))
	o.setIf(i.Zone != "", "zone", i.Zone)
	o.setIf(i.Version != "", "version", i.Version)
	o.setIf(i.Weight != 0, "weight", i.Weight)
	o.setIf(i.StrictHealth, "strictHealth", true)
	return o
}

func wireMetadata(metadata map[string]string) []object {
	pairs := []object{}
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		pairs = append(pairs, object{"key": key, "value": metadata[key]})
	}
	return pairs
}

// A wireInstance overrides the fields that are lists of pairs in JSON.
type wireInstance struct {
	Instance
	Lease number
	Ports []struct {
		Name string
		Port int
	}
	Metadata []struct{ Key, Value string }
}

func (w wireInstance) backend() Backend {
	i := w.Instance
	i.Ports, i.Metadata = map[string]int{}, map[string]string{}
	for _, port := range w.Ports {
		i.Ports[port.Name] = port.Port
	}
	for _, pair := range w.Metadata {
		i.Metadata[pair.Key] = pair.Value
	}
	return Backend{Instance: i, Lease: uint64(w.Lease)}
}
