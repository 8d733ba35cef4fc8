package holdfast_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/holdfasttest"
)

// The test follows the README in a new module, and replaces only the endpoint and the path of the checkout.
func TestTheCodeInTheREADMERuns(t *testing.T) {
	readme, module := string(must(os.ReadFile("README.md"))), t.TempDir()
	readme = strings.ReplaceAll(readme, "127.0.0.1:2379", holdfasttest.Start(t).Endpoint)
	run := func(args ...string) string {
		command := exec.Command("go", args...)
		command.Dir = module
		output, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, output)
		}
		return string(output)
	}
	run("mod", "init", "example")
	edit := strings.Fields(regexp.MustCompile(`go (mod edit .*=)\S+`).FindStringSubmatch(readme)[1])
	edit[len(edit)-1] += must(os.Getwd())
	run(edit...)
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readme, -1)
	wantEqual(t, len(blocks), 2)
	for i, name := range []string{"main.go", "main_test.go"} {
		must(0, os.WriteFile(filepath.Join(module, name), []byte(blocks[i][1]), 0o600))
	}
	// With -race, the build reuses the packages that were compiled for this test.
	wantEqual(t, run("run", "-race", "."), "workers: 4\nweb: 127.0.0.1:8081\ndeploying with token 1\n")
	wantEqual(t, strings.Contains(run("test", "-race", "-vet=off", "-v"), "--- PASS: TestLostLock"), true)
}
