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

// incarnations returns the preferred instances by address. It narrows the instances as Resolver.Pick does: first
// by weight, and then by zone.
func incarnations(backends []holdfast.Backend, portName string) map[string]incarnation {
	var best holdfast.Backend
	chosen := map[string]incarnation{}
	for _, b := range backends {
		if portName != "" {
			if b.Port = b.Ports[portName]; b.Port == 0 {
				continue
			}
		}
		if isPreferred(b, best) {
			best, chosen = b, map[string]incarnation{}
		}
		if !isPreferred(best, b) { // An instance without a lease reveals its return only through its health.
			chosen[b.HostPort()] += incarnation(fmt.Sprintln(b.Lease, b.Health == holdfast.Critical))
		}
	}
	return chosen
}

func isPreferred(a, b holdfast.Backend) bool {
	if (a.Weight > 0) != (b.Weight > 0) {
		return a.Weight > 0
	}
	return a.Proximity > b.Proximity
}

// An addressBook keeps the attributes of unchanged addresses, because old versions of gRPC compare the pointers.
type addressBook map[string]*attributes.Attributes

func (book addressBook) update(current map[string]incarnation, serverName string) (list []resolver.Address) {
	for address := range book {
		if _, ok := current[address]; !ok {
			delete(book, address)
		}
	}
	for address, process := range current {
		if known := book[address]; known == nil || known.Value(incarnationKey{}) != process {
			book[address] = attributes.New(incarnationKey{}, process)
		}
		list = append(list, resolver.Address{Addr: address, ServerName: serverName, Attributes: book[address]})
	}
	return list
}
