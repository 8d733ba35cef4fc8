package holdfastgrpc

import (
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"strings"

	"google.golang.org/grpc/resolver"
)

// A query is a parsed target.
type query struct {
	service, near string
	// serverName is set for old versions of gRPC, which would expect the parameters in the certificate's name.
	serverName string
}

func parseTarget(target resolver.Target, near string) (query, error) {
	service, parameters, isInEndpoint := strings.Cut(textOf(target.Endpoint), "?")
	q := query{service: service, near: near}
	if service == "" {
		return q, errors.New("holdfast: the target has no service; use holdfast:///SERVICE, with three slashes")
	}
	if isInEndpoint {
		q.serverName = service
	} else {
		parameters = parametersOf(target)
	}
	values, err := url.ParseQuery(parameters)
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

// textOf reads Target.Endpoint, which is a field in old versions of gRPC and a method in current versions.
func textOf[T string | func() string](endpoint T) string {
	if method, ok := any(endpoint).(func() string); ok {
		return method()
	}
	return any(endpoint).(string)
}

// parametersOf reads Target.URL, which old versions of gRPC do not have.
func parametersOf(target any) string {
	if field := reflect.ValueOf(target).FieldByName("URL"); field.IsValid() {
		return reflect.Indirect(field).FieldByName("RawQuery").String()
	}
	return ""
}
