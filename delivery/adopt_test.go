package delivery_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
)

func policiesWith(typ, body string) map[string]string {
	bodies := map[string]string{typ: body}
	for name, text := range defaultPolicies {
		if name != typ {
			bodies[name] = text
		}
	}
	return bodies
}

// A reload that lengthens a cap window loads the older sends into the in-process caps.
func TestAdopt_LongerCapWindowCountsEarlierSends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", cappedAlert))
		w.wantSent("alert", "a")
		w.stop()
		w = openWorld(t, w.path)
		policies, templates := loadPoliciesAndTemplates(t, policiesWith("alert", cappedAlert))
		if err := w.engine.Adopt(t.Context(), policies, templates); err != nil {
			t.Fatal(err)
		}
		w.wantCapped("b")
	})
}

// An accepted delivery keeps its settings after its type is removed.
func TestAdopt_AcceptedDeliveriesKeepTerms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("other", defaultPolicies["nudge"]))
		p := w.pause(notifier.Pause{Type: "alert", Why: "a test"})
		id := w.accept(newRequest("alert", "a")).ID
		policies, templates := loadPoliciesAndTemplates(t, map[string]string{"other": defaultPolicies["nudge"]})
		if err := w.engine.Adopt(t.Context(), policies, templates); err != nil {
			t.Fatal(err)
		}
		_, err := w.engine.Accept(t.Context(), newRequest("alert", "b"))
		if own, ok := errors.AsType[*notifier.Error](err); !ok || own.Code != notifier.CodeUnknownType {
			t.Errorf("removed type: got %v, want %s", err, notifier.CodeUnknownType)
		}
		w.resume(p.ID)
		if got := w.waitEnded(id); got.State != notifier.StateSent {
			t.Errorf("got %s %s, want it sent", got.State, got.Reason)
		}
		w.wantSent("other", "c")
	})
}
