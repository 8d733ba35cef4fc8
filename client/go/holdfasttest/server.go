// Package holdfasttest runs a real Holdfast server for the tests of programs that use Holdfast.
package holdfasttest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast"
)

const (
	timeout     = time.Minute
	stopTimeout = 10 * time.Second
)

// Options configures a Server.
type Options struct {
	// Binary is holdfastd or its directory. The default is HOLDFAST_BIN, or else holdfastd in PATH.
	Binary string
	// Args are additional arguments for holdfastd.
	Args []string
}

// A Server is a cluster of one member on free loopback ports.
type Server struct {
	// Endpoint is the client address as HOST:PORT.
	Endpoint string

	process *exec.Cmd
	exited  chan struct{}
}

// Start starts a server with an empty data directory, and waits until the server is ready. The server stops
// when the test ends. It ignores the HOLDFAST_* variables.
func Start(t testing.TB) *Server {
	t.Helper()
	return StartWith(t, Options{})
}

// StartWith is like Start, but accepts options.
func StartWith(t testing.TB, options Options) *Server {
	t.Helper()
	args := append([]string{"--dev=any-option", "--cors=none"}, options.Args...)
	s := &Server{process: exec.Command(findBinary(options.Binary), args...), exited: make(chan struct{})}
	log, err := os.Create(filepath.Join(t.TempDir(), "holdfastd.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	s.process.Stderr = log
	output, err := s.process.StdoutPipe()
	if err == nil {
		err = s.process.Start()
	}
	if err != nil {
		t.Fatalf("cannot start holdfastd: %v; add it to PATH, or set HOLDFAST_BIN to its directory", err)
	}
	t.Cleanup(s.Stop)
	defer time.AfterFunc(timeout, s.Stop).Stop()
	line, err := bufio.NewReader(output).ReadString('\n')
	go func() {
		defer close(s.exited)
		_ = s.process.Wait() // A test notices an early exit through its clients.
	}()
	if err != nil {
		text, _ := os.ReadFile(log.Name())
		t.Fatalf("holdfastd --dev exited or was not ready within %v:\n%s", timeout, text)
	}
	s.Endpoint = strings.TrimSpace(line)
	return s
}

func findBinary(path string) string {
	if path == "" {
		path = os.Getenv("HOLDFAST_BIN")
	}
	if info, err := os.Stat(path); path == "" || err == nil && info.IsDir() {
		return filepath.Join(path, "holdfastd")
	}
	return path
}

// Stop stops the server, which deletes its data. Call Stop to test an outage.
func (s *Server) Stop() {
	kill := func() { _ = s.process.Process.Kill() } // fails only if the server has already exited
	if s.process.Process.Signal(syscall.SIGTERM) != nil {
		kill()
	}
	defer time.AfterFunc(stopTimeout, kill).Stop()
	<-s.exited
}

// Client returns a new client of the server. The client is closed when the test ends.
func (s *Server) Client(t testing.TB) *holdfast.Client {
	t.Helper()
	client, err := holdfast.New(holdfast.Options{Endpoints: []string{s.Endpoint}, IgnoreEnvironment: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// LoseLock takes a lock or a leadership away from all its holders, like "holdfast unlock --now". The lock is
// free and fenced transactions fail immediately. As in production, a holder's context is cancelled at the
// next lease renewal, within a third of the TTL. The test fails if the lock is not held.
func (s *Server) LoseLock(t testing.TB, name string) {
	t.Helper()
	request, _ := json.Marshal(map[string]any{"lock": name, "atOnce": true, "by": "holdfasttest"})
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: timeout}
	response, err := client.Post("http://"+s.Endpoint+"/v1/locks/unlock", "application/json",
		bytes.NewReader(request))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(response.Body)
		t.Fatalf("cannot take lock %q away: %s", name, body)
	}
}
