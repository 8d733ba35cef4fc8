package holdfast

import "context"

// A Txn is a transaction. If all conditions are true, the steps in Then run, and otherwise those in Else.
// All changes share one revision. If any step is rejected, nothing changes.
type Txn struct {
	If         []Condition
	Then, Else []Step
}

// A Relation is the operator of a Condition.
type Relation string

// The key's property is on the left of the operator.
const (
	Equal    Relation = "equal"
	NotEqual Relation = "notEqual"
	Less     Relation = "less"
	Greater  Relation = "greater"
)

// A Condition compares one property of a key. The version and the revisions of a missing key are 0.
type Condition struct{ wire object }

func compare(key, property string, relation Relation, operand any) Condition {
	return Condition{object{"range": Key(key).wire(), "relation": relation, property: operand}}
}

// Value compares a key's value. For a missing key, the condition is false with every relation.
func Value(key string, r Relation, value string) Condition {
	return compare(key, "value", r, blob(value))
}

// Version compares the number of writes since a key was created.
func Version(key string, r Relation, n uint64) Condition { return compare(key, "version", r, n) }

// ModRevision compares the revision of a key's last change.
func ModRevision(key string, r Relation, n uint64) Condition {
	return compare(key, "modRevision", r, n)
}

// CreateRevision compares the revision at which a key was created.
func CreateRevision(key string, r Relation, n uint64) Condition {
	return compare(key, "createRevision", r, n)
}

// A Step is one operation of a transaction. Each step sees the effects of the steps before it.
type Step struct{ wire object }

// PutStep writes a key.
func PutStep(key, value string) Step {
	return Step{object{"put": object{"key": blob(key), "value": blob(value)}}}
}

// DeleteStep deletes keys.
func DeleteStep(keys Range) Step { return Step{object{"delete": object{"range": keys.wire()}}} }

// GetStep reads keys.
func GetStep(keys Range) Step { return Step{object{"get": object{"range": keys.wire()}}} }

// A TxnResult is the result of a transaction. A false condition is not an error.
type TxnResult struct {
	Succeeded bool // true if Then ran, and false if Else ran
	Revision  uint64
	Steps     []StepResult // one for each step that ran
}

// A StepResult is the result of one Step.
type StepResult struct {
	Entries []Entry // the keys that a GetStep read
	More    bool    // true if further keys did not fit in the response
	Deleted int     // the number of keys that a DeleteStep deleted
}

type wireTxnResult struct {
	Succeeded bool
	Revision  number
	Steps     []struct {
		Deleted     number
		Range       wireRange
		Transaction wireTxnResult
	}
}

func (w wireTxnResult) result() TxnResult {
	result := TxnResult{Succeeded: w.Succeeded, Revision: uint64(w.Revision)}
	for _, step := range w.Steps {
		entries := step.Range.appendTo(nil)
		result.Steps = append(result.Steps, StepResult{entries, step.Range.More, int(step.Deleted)})
	}
	return result
}

func (t Txn) wire() object {
	compares := make([]object, len(t.If))
	for i, condition := range t.If {
		compares[i] = condition.wire
	}
	return object{"compares": compares, "then": wireSteps(t.Then), "otherwise": wireSteps(t.Else)}
}

func wireSteps(steps []Step) []object {
	list := make([]object, len(steps))
	for i, step := range steps {
		list[i] = step.wire
	}
	return list
}

// Transact runs a transaction.
func (c *Client) Transact(ctx context.Context, txn Txn) (TxnResult, error) {
	done, err := txn.run(ctx, c.call)
	if err != nil {
		return TxnResult{}, err
	}
	return done.result(), nil
}

func (t Txn) run(ctx context.Context, send sendFunc) (done wireTxnResult, err error) {
	err = send(ctx, &request{method: "config/transact", body: object{"transaction": t.wire()},
		result: &done, effect: exactlyOnce})
	return done, err
}
