#!/bin/sh
# Checks the Go SDK and the programs that use it. Usage: check.sh build|test|grpc|vet|staticcheck|gofmt
# `build` writes the adapter and the orders example into the directory $SDK_GO_BUILD.
# $STATICCHECK replaces the version of staticcheck that tests/go/go.mod pins.
set -eu
[ -z "${SDK_GO_BUILD-}" ] || SDK_GO_BUILD=$(realpath -m "$SDK_GO_BUILD")
cd "$(dirname "$0")/../../.."
root=$PWD
build=${SDK_GO_BUILD:-$root/build/sdk/go}
# Only the race detector needs cgo. All other checks share one compilation and one analysis of the standard library.
export CGO_ENABLED=0 GOFLAGS=-buildvcs=false

on_all_packages() {
  for module in client/go tests/sdk/go examples/orders/go tests/frameworks/go; do
    (cd "$module" && "$@" ./...)
  done
  # holdfastgrpc is checked from tests/go, so that gRPC and its dependencies are compiled only once.
  (cd tests/go && "$@" ./... holdfast/holdfastgrpc)
}

go_test() {
  python3 "$root/tests/run_suite.py" go -vet=off -count=1 -timeout=10m "$@"
}

case "${1-}" in
  build)
    # Stack traces and race reports do not need the debug information that -w omits.
    (cd tests/sdk/go && CGO_ENABLED=1 go build -race -ldflags=-w -o "$build/adapter" .)
    (cd examples/orders/go && CGO_ENABLED=1 go build -race -ldflags=-w -o "$build/orders" .)
    ;;
  test)
    cd client/go
    # Optimizing would take longer than it saves. The parallel tests mostly wait, so they need no core each.
    CGO_ENABLED=1 go_test -race -gcflags='-N -l' -parallel=8 ./...
    ;;
  grpc)
    cd tests/go
    # Only the compilation has a low priority, because the tests have deadlines.
    nice go build holdfast/holdfastgrpc
    go_test holdfast/holdfastgrpc ./grpc
    ;;
  vet)
    on_all_packages go vet
    cd client/go
    # Compiles the files for other systems. A cross build would first compile its standard library.
    files=$(GOOS=windows go list -f '{{join .GoFiles " "}}' .)
    echo "$files" | xargs go vet
    ;;
  staticcheck)
    staticcheck=${STATICCHECK:-$(cd tests/go && go tool -n staticcheck)}
    on_all_packages "$staticcheck"
    ;;
  gofmt)
    difference=$(gofmt -s -d client/go tests/go tests/sdk/go examples/orders/go tests/frameworks/go bench/compare/sdk_loads)
    printf %s "$difference"
    test -z "$difference"
    ;;
  *)
    echo "usage: $0 build|test|grpc|vet|staticcheck|gofmt" >&2
    exit 2
    ;;
esac
