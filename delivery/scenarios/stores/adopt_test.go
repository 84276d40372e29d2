package stores

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func policiesWith(typ, body string) map[string]string {
	bodies := map[string]string{typ: body}
	for name, text := range deliverytest.DefaultPolicies {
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
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.CappedAlert))
		w.WantSent("alert", "a")
		w.Stop()
		w = deliverytest.OpenWorld(t, w.Path)
		policies, templates := deliverytest.LoadPoliciesAndTemplates(t, policiesWith("alert", deliverytest.CappedAlert))
		if err := w.Engine.Adopt(t.Context(), policies, templates); err != nil {
			t.Fatal(err)
		}
		w.WantCapped("b")
	})
}

// An accepted delivery keeps its settings after its type is removed.
func TestAdopt_AcceptedDeliveriesKeepTerms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("other", deliverytest.DefaultPolicies["nudge"]))
		p := w.Pause(notifier.Pause{Type: "alert", Why: "a test"})
		id := w.Accept(deliverytest.NewRequest("alert", "a")).ID
		policies, templates := deliverytest.LoadPoliciesAndTemplates(t, map[string]string{"other": deliverytest.DefaultPolicies["nudge"]})
		if err := w.Engine.Adopt(t.Context(), policies, templates); err != nil {
			t.Fatal(err)
		}
		_, err := w.Engine.Accept(t.Context(), deliverytest.NewRequest("alert", "b"))
		if own, ok := errors.AsType[*notifier.Error](err); !ok || own.Code != notifier.CodeUnknownType {
			t.Errorf("removed type: got %v, want %s", err, notifier.CodeUnknownType)
		}
		w.Resume(p.ID)
		if got := w.WaitEnded(id); got.State != notifier.StateSent {
			t.Errorf("got %s %s, want it sent", got.State, got.Reason)
		}
		w.WantSent("other", "c")
	})
}
