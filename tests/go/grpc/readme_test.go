// Package grpc_test uses holdfastgrpc as an application does.
package grpc_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/holdfasttest"
)

const program = `package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"holdfast"
	"holdfast/holdfastgrpc"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client := must(holdfast.New(holdfast.Options{}))
	defer client.Close()
	listener, server := must(net.Listen("tcp", "127.0.0.1:0")), grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	instance := holdfast.Instance{ID: "a", Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port}
	must(client.Register(ctx, "orders", instance, holdfast.RegisterOptions{}))

	EXAMPLE
	checker := grpc_health_v1.NewHealthClient(must(conn, err))
	fmt.Println(must(checker.Check(ctx, &grpc_health_v1.HealthCheckRequest{})).Status)
}
`

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func firstMatch(pattern, file string) string {
	return regexp.MustCompile(pattern).FindStringSubmatch(string(must(os.ReadFile(file))))[1]
}

// The application gets the pinned versions of this module, so that the test is reproducible.
func TestTheStepsOfTheREADMEWork(t *testing.T) {
	const commands, example = `(?m)((?:^    .*\n)+)`, "(?s)```go\n(.*?)```"
	root, sdk := t.TempDir(), must(filepath.Abs("../../../client/go"))
	readme, endpoint := sdk+"/holdfastgrpc/README.md", holdfasttest.Start(t).Endpoint
	run := func(directory, script string) string {
		t.Helper()
		command := exec.Command("sh", "-ec", script)
		command.Dir = filepath.Join(root, directory)
		command.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "HOLDFAST_ENDPOINTS="+endpoint,
			"SOURCE="+sdk, "PINS="+must(filepath.Abs("..")), "REPOSITORY_URL=file://"+root+"/origin")
		output, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, output)
		}
		return string(output)
	}
	run(".", `mkdir -p app origin/client; cp -R "$SOURCE/." origin/client/go`)
	run("origin", "git init; git add .; git -c user.name=test -c user.email=test@example.com commit -m SDK")
	run("app", "go mod init example\n"+firstMatch(commands, sdk+"/README.md")+firstMatch(commands, readme))
	source := strings.Replace(program, "EXAMPLE", firstMatch(example, readme), 1)
	must(0, os.WriteFile(filepath.Join(root, "app/main.go"), []byte(source), 0o600))
	run("app", `cp "$PINS/go.sum" .; go mod edit $(sed -n 's/^\t\([^ ]*\) \(v[^ ]*\).*/-require=\1@\2/p' "$PINS/go.mod")`)
	run("app", "go mod tidy")
	output := run("app", "go run -gcflags='holdfast/...=-N -l -dwarf=false' .")
	if !strings.HasSuffix("\n"+output, "\nSERVING\n") {
		t.Fatalf("the program printed %q", output)
	}
}
