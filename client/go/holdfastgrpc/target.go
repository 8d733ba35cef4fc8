package holdfastgrpc

import (
	"errors"
	"fmt"
	"net/url"

	"google.golang.org/grpc/resolver"
)

// A query is a parsed target.
type query struct{ service, near string }

func parseTarget(target resolver.Target, near string) (query, error) {
	q := query{service: target.Endpoint(), near: near}
	if q.service == "" {
		return q, errors.New("holdfast: the target has no service; use holdfast:///SERVICE, with three slashes")
	}
	values, err := url.ParseQuery(target.URL.RawQuery)
	if err != nil {
		return q, fmt.Errorf("holdfast: the target has malformed parameters: %w; use holdfast:///SERVICE?near=ZONE", err)
	}
	for name, zones := range values {
		if name != "near" {
			return q, fmt.Errorf("holdfast: the target has the unknown parameter %q; only near is supported, "+
				"and holdfastgrpc.Options selects tags and ports", name)
		}
		if len(zones) > 1 {
			return q, errors.New("holdfast: the target has more than one parameter near; set one zone")
		}
		q.near = zones[0]
	}
	return q, nil
}
