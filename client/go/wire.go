package holdfast

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"
)

// An object is a JSON object in a request.
type object map[string]any

// setIf omits an unused field.
func (o object) setIf(used bool, name string, value any) {
	if used {
		o[name] = value
	}
}

// A number is a 64-bit integer, which arrives as a JSON number or as a decimal string.
type number uint64

func (n *number) UnmarshalJSON(text []byte) error {
	value, err := strconv.ParseUint(string(bytes.Trim(text, `"`)), 10, 64)
	*n = number(value)
	return err
}

// A blob is a key or a value. JSON carries a blob as a string if it is valid UTF-8, and in base64 otherwise.
type blob string

type base64Blob struct {
	Base64 []byte `json:"base64"`
}

func (b blob) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(b)) {
		return encode(string(b))
	}
	return encode(base64Blob{[]byte(b)})
}

func (b *blob) UnmarshalJSON(text []byte) error {
	if text[0] != '{' {
		return json.Unmarshal(text, (*string)(b))
	}
	var encoded base64Blob
	err := json.Unmarshal(text, &encoded)
	*b = blob(encoded.Base64)
	return err
}

func encode(value any) ([]byte, error) { return appendJSON(make([]byte, 0, 256), value) }

// appendJSON encodes the common types without reflection, which would dominate the cost of a small request.
func appendJSON(text []byte, value any) ([]byte, error) {
	switch v := value.(type) {
	case object:
		return v.appendTo(text)
	case bool:
		return strconv.AppendBool(text, v), nil
	case int64:
		return strconv.AppendInt(text, v, 10), nil
	case uint64:
		return strconv.AppendUint(text, v, 10), nil
	case number:
		return strconv.AppendUint(text, uint64(v), 10), nil
	case string:
		return appendString(text, v)
	}
	return appendReflected(text, value)
}

func (o object) appendTo(text []byte) (_ []byte, err error) {
	text = append(text, '{')
	for name, value := range o {
		if text, err = appendString(text, name); err == nil {
			text, err = appendJSON(append(text, ':'), value)
		}
		if err != nil {
			return nil, err
		}
		text = append(text, ',')
	}
	return append(bytes.TrimSuffix(text, []byte(",")), '}'), nil
}

func appendString(text []byte, s string) ([]byte, error) {
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			return appendReflected(text, s)
		}
	}
	return append(append(append(text, '"'), s...), '"'), nil
}

// appendReflected does not escape HTML, which could make a value six times as large.
func appendReflected(text []byte, value any) ([]byte, error) {
	buffer := bytes.NewBuffer(text)
	encoder := json.NewEncoder(buffer)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return bytes.TrimSuffix(buffer.Bytes(), []byte("\n")), err
}

// A class determines how the client continues after a failed attempt.
type class int

const (
	refused   class = iota // no effect, and a retry would fail too
	temporary              // no effect, but a retry may succeed
	ambiguous              // the attempt may have taken effect
)

// A failure is the result of one failed attempt. The exported fields are the member's error object.
type failure struct {
	Code     Code
	Message  string
	Reason   string
	Revision number

	class      class
	status     int           // of the HTTP response, or 0
	retryAfter time.Duration // positive if an overloaded member has rejected the connection
	local      bool          // the client raised the error, or another request failed with it

	unsent     bool // the connection failed before the request was sent
	skipsPause bool // the request was not sent, and another address has not failed yet
	isSilent   bool // a stream delivered no event before its timeout
	isQuiet    bool // the failure does not count toward an outage
	isSuspect  bool // the member has responded, but probably has no leader
}

func fail(class class, format string, args ...any) *failure {
	return &failure{Code: ErrUnavailable, Message: fmt.Sprintf(format, args...), class: class}
}

// failureOf converts the error of a step that precedes an attempt, such as a login.
func failureOf(err error) *failure {
	rejected, ok := err.(*RejectedError)
	if !ok {
		return fail(temporary, "%v", err)
	}
	f := &failure{Code: rejected.Code, Message: rejected.Message, Reason: rejected.Reason, local: true}
	return f.classify(0)
}

// classify sets the class from the code. The status is 0 for an error in an event stream.
func (f *failure) classify(status int) *failure {
	switch {
	case hasCode(f.Code, ErrUnavailable, "not_leader", "stopping") || f.isBackpressure():
		f.class = temporary
	case hasCode(f.Code, ErrDiskFull, ErrInvalidArgument) || f.isInternal():
		f.class = refused
	case hasCode(f.Code, "unknown", "") || status >= 500:
		f.class = ambiguous
	}
	return f
}

// fromMember is like classify, for an error that a member has sent.
func (f *failure) fromMember(status int) *failure {
	f.isSuspect = hasCode(f.Code, ErrUnavailable, "not_leader", "unknown") && f.Reason != locksPaused
	return f.classify(status)
}

func (f *failure) isBackpressure() bool {
	return hasCode(f.Code, "overloaded", "not_committed", "session_window_full")
}

func (f *failure) isInternal() bool {
	return hasCode(f.Code, "wrong_cluster", "corrupt", "storage", "state_differs", "internal")
}

// isFromStateMachine reports whether the rejection also settles the earlier attempts of a request.
func (f *failure) isFromStateMachine() bool {
	return f.class == refused && !f.local && hasCode(f.Code, ErrKeyNotFound, ErrRevisionMismatch,
		ErrLeaseNotFound, ErrLockHeld, "lease_exists", ErrNotHolder, ErrWaitTimedOut, ErrCancelled,
		ErrServiceNotFound, ErrInstanceNotFound, ErrCompacted, "future_revision")
}

// blamesMember reports whether another member might do better.
func (f *failure) blamesMember() bool {
	return f.class != refused && !f.isBackpressure() && f.Reason != locksPaused
}

func (f *failure) rejection() *RejectedError {
	return &RejectedError{Code: f.Code, Message: f.Message, Reason: f.Reason, Revision: uint64(f.Revision)}
}
