package holdfast

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"
)

const maxSecretBytes = 16 * 1024

// wrongPasswordPause also separates the attempts to replace a login.
const wrongPasswordPause = 5 * time.Second

// A secretSource is a password or a token that may come from a file.
type secretSource struct {
	path  string // empty unless the file can be read again
	value atomic.Pointer[string]
}

func newSecretSource(name string, value Secret, path string) (*secretSource, error) {
	s, text := &secretSource{}, string(value)
	if path != "" {
		if value != "" {
			return nil, reject(ErrInvalidArgument,
				"both %s and %[1]sFile are set; use one or the other", name)
		}
		var err error
		if text, err = readSecret(path); err != nil {
			return nil, reject(ErrInvalidArgument, "%s file: %v", strings.ToLower(name), err)
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			s.path, _ = filepath.Abs(path)
		}
	}
	s.value.Store(&text)
	return s, nil
}

func (s *secretSource) get() string { return *s.value.Load() }

// reload reads the file again. A file that is being replaced can be missing or empty, so reload waits up to
// one second for such a file, and then keeps the previous value.
func (s *secretSource) reload(ctx context.Context) string {
	for tries := 0; s.path != "" && tries < 20; tries++ {
		if text, err := readSecret(s.path); err == nil {
			s.value.Store(&text)
			break
		}
		if !sleep(ctx, 50*time.Millisecond) {
			break
		}
	}
	return s.get()
}

// readStart returns at most limit bytes of a file, without a byte order mark.
func readStart(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, limit))
	return bytes.TrimPrefix(text, []byte(byteOrderMark)), err
}

func readSecret(path string) (string, error) {
	line, err := readStart(path, 2*maxSecretBytes)
	if err != nil {
		return "", err
	}
	if end := bytes.IndexAny(line, "\r\n"); end >= 0 {
		line = line[:end]
	}
	if len(line) == 0 || len(line) > maxSecretBytes {
		return "", fmt.Errorf("the first line of %s must be 1 to %d bytes long", path, maxSecretBytes)
	}
	if !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
		return "", fmt.Errorf("%s is not UTF-8 text; save it as UTF-8", path)
	}
	return string(line), nil
}

// An authenticator supplies the token for each attempt.
type authenticator struct {
	client *Client
	user   string        // empty if the secret is a token
	secret *secretSource // holds an empty string if the client has no credentials

	mu    sync.Mutex
	login *login // the login in use, or nil if the next attempt must log in
	// refreshAt is when to replace a login that ends with its JWT. It is zero for other logins, and while a
	// replacement is in progress.
	refreshAt time.Time
	lastToken string // of the last successful login

	loggedToken     string      // the last token whose rejection was logged; guarded by mu
	isPasswordWrong atomic.Bool // since the last successful login
}

// A login is shared by all calls that need a token. The fields are constant once done is closed.
type login struct {
	done     chan struct{}
	token    string
	err      error
	password string
	expires  time.Time // of a login without a token
}

func newAuthenticator(c *Client, o Options) (a *authenticator, err error) {
	a = &authenticator{client: c}
	hasPassword := o.Password != "" || o.PasswordFile != ""
	switch {
	case o.Token != "" || o.TokenFile != "":
		a.secret, err = newSecretSource("Token", o.Token, o.TokenFile)
		if err == nil && !isToken(a.secret.get()) {
			err = reject(ErrInvalidArgument, `the token is not one word; get one from "holdfast user token"`)
		}
	case o.User == "" && hasPassword:
		err = reject(ErrInvalidArgument, "a password needs a user; set User or HOLDFAST_USER")
	case o.User != "" && !hasPassword:
		err = reject(ErrInvalidArgument,
			"user %q has no password; set Password, PasswordFile or HOLDFAST_PASSWORD_FILE", o.User)
	default:
		a.user = o.User
		a.secret, err = newSecretSource("Password", o.Password, o.PasswordFile)
	}
	return a, err
}

// isToken reports whether text fits in a header. The error of net/http would contain the token.
func isToken(text string) bool {
	isInvalid := func(r rune) bool { return r <= ' ' || r >= unicode.MaxASCII }
	return trim(text) != "" && strings.IndexFunc(trim(text), isInvalid) < 0
}

// token logs in if necessary. The token is empty without credentials, and while authentication is disabled.
func (a *authenticator) token(ctx context.Context) (string, *failure) {
	if a.user == "" {
		return a.currentToken(), nil
	}
	l := a.currentLogin()
	select {
	case <-l.done:
	case <-ctx.Done():
		return "", fail(temporary, "the login of user %q has not completed", a.user)
	}
	if l.err != nil {
		return "", failureOf(l.err)
	}
	return l.token, nil
}

// tokenFor is like token. A connection can renew with a token that has ended, so a renewal depends on a
// login only after that renewal was rejected.
func (a *authenticator) tokenFor(ctx context.Context, p pool, wasRejected bool) (string, *failure) {
	a.mu.Lock()
	last := a.lastToken
	a.mu.Unlock()
	if p != renewalPool || wasRejected || last == "" {
		return a.token(ctx)
	}
	if l := a.currentLogin(); isDone(l.done) && l.err == nil {
		return l.token, nil
	}
	return last, nil
}

// currentToken never logs in, and returns an empty string if the client has no usable token.
func (a *authenticator) currentToken() string {
	if a.user == "" {
		if token := a.secret.get(); isToken(token) {
			return trim(token)
		}
		return "" // The member's rejection makes the client read the file again.
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.login == nil || !isDone(a.login.done) {
		return ""
	}
	return a.login.token
}

func (a *authenticator) currentLogin() *login {
	a.mu.Lock()
	defer a.mu.Unlock()
	previous := a.login
	if previous != nil {
		if !isDone(previous.done) {
			return previous
		}
		if previous.token != "" {
			if !a.refreshAt.IsZero() && !time.Now().Before(a.refreshAt) {
				a.refreshAt = time.Time{}
				go a.replace(previous)
			}
			return previous
		}
		if previous.err == nil && time.Now().Before(previous.expires) {
			return previous
		}
	}
	// The login outlives its caller, because hashing a password can take longer than one lease renewal.
	a.login = &login{done: make(chan struct{})}
	go a.logIn(a.client.connected, a.login, previous)
	return a.login
}

// replace logs in again, and keeps the current login if that fails.
func (a *authenticator) replace(current *login) {
	next := &login{done: make(chan struct{})}
	a.logIn(a.client.connected, next, nil)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.login != current {
		return
	}
	if next.token != "" {
		a.login = next
	} else {
		a.refreshAt = time.Now().Add(wrongPasswordPause)
	}
}

func (a *authenticator) logIn(ctx context.Context, l, previous *login) {
	defer close(l.done)
	l.password = a.secret.reload(ctx)
	if previous != nil && hasCode(previous.err, ErrWrongPassword) && previous.password == l.password &&
		time.Now().Before(previous.expires) { // The cluster throttles failed logins.
		l.err, l.expires = previous.err, previous.expires
		return
	}
	var result struct {
		Token          string
		RefreshAfterMs number
	}
	body := object{"user": a.user, "password": l.password}
	l.err = a.client.retry(ctx, &request{method: "auth/logIn", body: body, result: &result, anonymous: true})
	l.token, l.expires = result.Token, time.Now().Add(wrongPasswordPause)
	switch {
	case l.err == nil:
		a.isPasswordWrong.Store(false)
		a.noteLogin(l.token, time.Duration(result.RefreshAfterMs)*time.Millisecond)
	case hasCode(l.err, "auth_off"):
		l.err, l.expires = nil, time.Now().Add(time.Minute)
	case hasCode(l.err, ErrWrongPassword) && !a.isPasswordWrong.Swap(true):
		a.logRejection(fmt.Sprintf("of user %q", a.user), failureOf(l.err))
	}
}

func (a *authenticator) noteLogin(token string, refreshAfter time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastToken, a.refreshAt = token, time.Time{}
	if refreshAfter > 0 {
		a.refreshAt = time.Now().Add(refreshAfter)
	}
}

func (a *authenticator) logRejection(subject string, f *failure) {
	a.client.outages.print(fmt.Sprintf("holdfast: the cluster rejected the login %s: %s: %s",
		subject, f.Code, f.Message))
}

// reloadToken reports whether another token has replaced the rejected token.
func (a *authenticator) reloadToken(ctx context.Context, rejected string, f *failure) bool {
	if trim(a.secret.reload(ctx)) != rejected {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if rejected != a.loggedToken {
		a.loggedToken = rejected
		a.logRejection("with the configured token", f)
	}
	return false
}

// refresh handles the rejection of an attempt that used token, and reports whether a retry may succeed.
func (a *authenticator) refresh(ctx context.Context, token string, f *failure) bool {
	if !hasCode(f.Code, ErrInvalidToken, ErrNotLoggedIn) && (f.Code != ErrPermissionDenied || token != "") {
		return false
	}
	if a.user == "" {
		return a.reloadToken(ctx, token, f)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if l := a.login; l != nil && isDone(l.done) && l.err == nil && l.token == token {
		a.login = nil
	}
	return true
}

// awaitsRotation reports whether a new secret in the file could fix the failure.
func (a *authenticator) awaitsRotation(f *failure) bool {
	return a.secret.path != "" && hasCode(f.Code, ErrInvalidToken, ErrNotLoggedIn, ErrWrongPassword)
}

func isDone(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
		return false
	}
}
