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

// The test follows the README in a new module, and replaces only the endpoint and the URL of the repository.
func TestTheCodeInTheREADMERuns(t *testing.T) {
	root, readme := t.TempDir(), string(must(os.ReadFile("README.md")))
	readme = strings.ReplaceAll(readme, "127.0.0.1:2379", holdfasttest.Start(t).Endpoint)
	run := func(directory, script string) string {
		command := exec.Command("sh", "-ec", script)
		command.Dir = filepath.Join(root, directory)
		command.Env = append(os.Environ(), "GOFLAGS=-buildvcs=false", "GOPROXY=off", "GIT_CONFIG_GLOBAL=/dev/null",
			"SOURCE="+must(os.Getwd()), "REPOSITORY_URL=file://"+root+"/origin")
		output, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, output)
		}
		return string(output)
	}
	run(".", `mkdir -p app origin/client; cp -R "$SOURCE/." origin/client/go`)
	run("origin", "git init; git add .; git -c user.name=test -c user.email=test@example.com commit -m SDK")
	run("app", "go mod init example\n"+regexp.MustCompile(`(?m)(^    .*\n)+`).FindString(readme))
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readme, -1)
	wantEqual(t, len(blocks), 3)
	program := strings.Replace(blocks[0][1], "}\n\nfunc work", blocks[1][1]+"}\n\nfunc work", 1)
	must(0, os.WriteFile(filepath.Join(root, "app/main.go"), []byte(program), 0o600))
	must(0, os.WriteFile(filepath.Join(root, "app/main_test.go"), []byte(blocks[2][1]), 0o600))

	// With -race, the builds reuse the standard library that was compiled for this test.
	wantEqual(t, run("app", "go run -race ."),
		"workers: 4\nweb: 127.0.0.1:8081\ndeploying with token 1\nscheduling 4 workers\n")
	run("app", "go mod vendor")
	must(0, os.RemoveAll(filepath.Join(root, "holdfast")))
	wantEqual(t, strings.Contains(run("app", "go test -race -vet=off -v"), "--- PASS: TestLostLock"), true)
}
