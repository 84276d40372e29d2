package deliverytest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// EndSummary is how a delivery ended, with its possible effects and the number of requests that the provider received.
type EndSummary struct {
	State    notifier.State
	Reason   notifier.Reason
	Possible int
	Requests int
}

// SummarizeEnd combines a delivery's state with the provider's log.
func (w *World) SummarizeEnd(d notifier.DeliveryState) EndSummary {
	return EndSummary{d.State, d.Reason, d.PossibleEffects, w.Provider.RequestCount()}
}

// WantSent submits a request and checks that it is sent.
func (w *World) WantSent(typ, key string) {
	w.T.Helper()
	if d := w.WaitEnded(w.Accept(NewRequest(typ, key)).ID); d.State != notifier.StateSent {
		w.T.Errorf("got %s %s, want sent", d.State, d.Reason)
	}
}

// WantCapped checks that a frequency cap stops the next notification.
func (w *World) WantCapped(key string) {
	w.T.Helper()
	if d := w.WaitEnded(w.Accept(NewRequest("alert", key)).ID); d.Reason != notifier.ReasonCapped {
		w.T.Errorf("got %s %s, want capped by earlier sends", d.State, d.Reason)
	}
}

// WantTimeline checks the result of Timeline.
func (w *World) WantTimeline(id notifier.ID, want string) {
	w.T.Helper()
	if got := w.Timeline(id); got != want {
		w.T.Errorf("got %q, want %q", got, want)
	}
}

// WantActed checks the result of a bulk action.
func (w *World) WantActed(got notifier.Acted, err error, want notifier.Acted) {
	w.T.Helper()
	if err != nil {
		w.T.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		w.T.Errorf("acted (-want +got):\n%s", diff)
	}
}

// WantCode checks the code and field of an API error, and returns the error.
func WantCode(t *testing.T, err error, code notifier.Code, field string) *notifier.Error {
	t.Helper()
	var e *notifier.Error
	if !errors.As(err, &e) || e.Code != code || e.Field != field {
		t.Fatalf("got the error %v, want %s at %q", err, code, field)
	}
	return e
}

// DescribeStates lists the state and reason of each delivery, such as "expired, sent".
func DescribeStates(n *notifier.Notification) string {
	var states []string
	for _, d := range n.Deliveries {
		states = append(states, strings.TrimSpace(fmt.Sprint(d.State, " ", d.Reason)))
	}
	return strings.Join(states, ", ")
}
