package holdfastgrpc

import (
	"fmt"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/resolver"

	"holdfast"
)

// An incarnation identifies the process behind an address. gRPC treats an address with another attribute as a
// new address, so it connects immediately instead of continuing the backoff for the crashed process.
type incarnation string

type incarnationKey struct{}

// candidates returns the instances that have the port. Instances with weight 0 remain only if no other does.
func candidates(backends []holdfast.Backend, portName string) []holdfast.Backend {
	var all, weighted []holdfast.Backend
	for _, b := range backends {
		if portName != "" {
			if b.Port = b.Ports[portName]; b.Port == 0 {
				continue
			}
		}
		if all = append(all, b); b.Weight > 0 {
			weighted = append(weighted, b)
		}
	}
	if weighted == nil {
		return all
	}
	return weighted
}

// nearest narrows the candidates for gRPC's own balancers, which know no zones.
func nearest(backends []holdfast.Backend) (chosen []holdfast.Backend) {
	for _, b := range backends {
		if chosen == nil || b.Proximity > chosen[0].Proximity {
			chosen = []holdfast.Backend{b}
		} else if b.Proximity == chosen[0].Proximity {
			chosen = append(chosen, b)
		}
	}
	return chosen
}

// incarnations returns the processes by address.
func incarnations(backends []holdfast.Backend) map[string]incarnation {
	processes := map[string]incarnation{}
	for _, b := range backends { // An instance without a lease reveals its return only through its health.
		processes[b.HostPort()] += incarnation(fmt.Sprintln(b.Lease, b.Health == holdfast.Critical))
	}
	return processes
}

// addresses returns one address for each host and port, with the incarnation of the processes behind it.
func addresses(backends []holdfast.Backend) (list []resolver.Address) {
	for address, process := range incarnations(backends) {
		list = append(list, resolver.Address{Addr: address, Attributes: attributes.New(incarnationKey{}, process)})
	}
	return list
}
