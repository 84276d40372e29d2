package notifier_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// An unset outcome must not mean success, or that a retry is safe.
func TestOutcome_ZeroIsUnknown(t *testing.T) {
	t.Parallel()
	var zero notifier.Outcome
	if zero != notifier.OutcomeUnknown || zero.String() != "unknown" {
		t.Errorf("the zero value is %v, want unknown", zero)
	}
}

func TestOutcome_TextRoundTrip(t *testing.T) {
	t.Parallel()
	for o, word := range map[notifier.Outcome]string{
		notifier.OutcomeUnknown:        "unknown",
		notifier.OutcomeSent:           "sent",
		notifier.OutcomeRejected:       "rejected",
		notifier.OutcomeInvalidAddress: "invalid_address",
		notifier.OutcomeNotSent:        "not_sent",
	} {
		b, err := o.MarshalText()
		if err != nil || string(b) != word || o.String() != word {
			t.Errorf("outcome %d: got %q, %q, %v, want %q", o, b, o, err, word)
		}
		back := notifier.Outcome(99)
		if err := back.UnmarshalText(b); err != nil || back != o {
			t.Errorf("%q: read as %v, %v", b, back, err)
		}
	}
	for _, bad := range []string{"", "Sent", "ok", "outcome(9)"} {
		o := notifier.OutcomeRejected
		if err := o.UnmarshalText([]byte(bad)); err == nil || o != notifier.OutcomeRejected {
			t.Errorf("%q: read as %v, %v, want an error and no change", bad, o, err)
		}
	}
	if got := notifier.Outcome(9).String(); got != "outcome(9)" {
		t.Errorf("got %q, want outcome(9)", got)
	}
}

var finalStates = []notifier.State{
	notifier.StateDelivered, notifier.StateSent, notifier.StateUnknown, notifier.StateDead,
	notifier.StateRejected, notifier.StateExpired, notifier.StateSuppressed, notifier.StateCancelled,
}

func TestState_Finished(t *testing.T) {
	t.Parallel()
	for _, s := range finalStates {
		if !s.Finished() {
			t.Errorf("%s is not finished", s)
		}
	}
	for _, s := range []notifier.State{notifier.StatePending, notifier.StateSending} {
		if s.Finished() {
			t.Errorf("%s is finished", s)
		}
	}
}

// A notification is pending until all its deliveries finish, and then has their best state.
func TestSummarize(t *testing.T) {
	t.Parallel()
	for i, best := range finalStates {
		counts := map[notifier.State]int{}
		for _, s := range finalStates[i:] {
			counts[s] = 2
		}
		if got := notifier.Summarize(counts); got != best {
			t.Errorf("%v: got %s, want %s", counts, got, best)
		}
		for _, s := range []notifier.State{notifier.StatePending, notifier.StateSending} {
			counts[s] = 1
			if got := notifier.Summarize(counts); got != notifier.StatePending {
				t.Errorf("%v: got %s, want pending", counts, got)
			}
			counts[s] = 0
		}
		if got := notifier.Summarize(counts); got != best {
			t.Errorf("%v: got %s, want %s", counts, got, best)
		}
	}
	if got := notifier.Summarize(nil); got != notifier.StatePending {
		t.Errorf("without deliveries: got %s, want pending", got)
	}
}

// Every Reason constant must be in exactly one list, because callers and openapi.json use them.
func TestReasons_EachIsInOneList(t *testing.T) {
	t.Parallel()
	file, err := parser.ParseFile(token.NewFileSet(), "reason.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	var declared []string
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 {
			return true
		}
		if word, ok := spec.Values[0].(*ast.BasicLit); ok && word.Value != `""` {
			s, _ := strconv.Unquote(word.Value)
			declared = append(declared, s)
		}
		return true
	})
	var listed []string
	for _, r := range slices.Concat(notifier.AllWaitReasons(), notifier.AllEndReasons(), notifier.AllAttemptReasons()) {
		listed = append(listed, string(r))
	}
	if diff := cmp.Diff(declared, listed); diff != "" {
		t.Errorf("constants and lists in reason.go differ (-constants +lists):\n%s", diff)
	}
}
