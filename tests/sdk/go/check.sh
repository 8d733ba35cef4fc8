#!/bin/sh
# Checks the Go SDK and the programs that use it. Usage: check.sh build|test|grpc|vet|staticcheck|gofmt
# `build` writes the adapter and the orders example into the directory $SDK_GO_BUILD.
set -eu
[ -z "${SDK_GO_BUILD-}" ] || SDK_GO_BUILD=$(realpath -m "$SDK_GO_BUILD")
cd "$(dirname "$0")/../../.."
build=${SDK_GO_BUILD:-$PWD/build/sdk/go}
# Only the race detector needs cgo. All other checks share one compilation and one analysis of the standard library.
export CGO_ENABLED=0 GO111MODULE=on GOPROXY=off GOFLAGS='-mod=mod -buildvcs=false'

in_each_module() {
  for module in client/go tests/sdk/go examples/orders/go; do
    (cd "$module" && "$@" ./...)
  done
}

# Debian installs gRPC as sources in a GOPATH, and not as a module.
on_grpc_resolver() (
  workspace=$(mktemp -d)
  trap 'rm -rf "$workspace"' EXIT
  mkdir "$workspace/src"
  ln -s "$PWD/client/go" "$workspace/src/holdfast"
  GO111MODULE=off GOPATH="$workspace:/usr/share/gocode" GOFLAGS='' "$@" holdfast/holdfastgrpc
)

case "${1-}" in
  build)
    # Stack traces and race reports do not need the debug information that -w omits.
    (cd tests/sdk/go && CGO_ENABLED=1 go build -race -ldflags=-w -o "$build/adapter" .)
    (cd examples/orders/go && CGO_ENABLED=1 go build -race -ldflags=-w -o "$build/orders" .)
    ;;
  test)
    cd client/go
    # Optimizing would take longer than it saves. The parallel tests mostly wait, so they need no core each.
    CGO_ENABLED=1 python3 ../../tests/run_suite.py go -race -gcflags='-N -l' -vet=off -parallel=8 -count=1 \
      -timeout=10m ./...
    ;;
  grpc)
    # vet also compiles gRPC. Only that step has a low priority, because the tests have deadlines.
    on_grpc_resolver nice go vet
    on_grpc_resolver python3 tests/run_suite.py go -vet=off -count=1 -timeout=10m
    ;;
  vet)
    in_each_module go vet
    cd client/go
    # Compiles the files for other systems on this one. A cross build would first compile their standard library.
    files=$(GOOS=windows go list -f '{{join .GoFiles " "}}' .)
    echo "$files" | xargs go vet
    ;;
  staticcheck)
    # Debian renames the program.
    staticcheck=$(command -v staticcheck || echo go-staticcheck)
    in_each_module "$staticcheck"
    on_grpc_resolver "$staticcheck"
    ;;
  gofmt)
    difference=$(gofmt -s -d client/go tests/sdk/go examples/orders/go bench/compare/sdk_loads)
    printf %s "$difference"
    test -z "$difference"
    ;;
  *)
    echo "usage: $0 build|test|grpc|vet|staticcheck|gofmt" >&2
    exit 2
    ;;
esac
