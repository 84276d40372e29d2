package operators

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestUnresolved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.NewResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost))
		at := time.Now().UTC()
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
		got, err := w.Engine.Unresolved(t.Context(), "default")
		if err != nil || len(got) != 1 {
			t.Fatalf("got %+v, %v; want one group", got, err)
		}
		want := ledger.UnresolvedGroup{Type: "nudge", Channel: notifier.ChannelAPNs, Account: "shop", State: notifier.StateUnknown,
			Reason: notifier.ReasonReplyLost, Hour: at.Truncate(time.Hour), Count: 1, Oldest: got[0].Oldest}
		if diff := cmp.Diff(want, got[0]); diff != "" || got[0].Oldest.Before(at) {
			t.Errorf("unresolved (-want +got):\n%s", diff)
		}
		if _, _, err := w.Engine.Resolve(t.Context(), "default", notifier.Resolution{ID: d.ID, Sent: true, Force: true}); err != nil {
			t.Fatal(err)
		}
		if got, err := w.Engine.Unresolved(t.Context(), "default"); err != nil || len(got) != 0 {
			t.Errorf("got %+v, %v; want nothing left", got, err)
		}
	})
}

func TestBacklog_CountsDeliveryWaitingForASlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithSlots(1))
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			time.Sleep(10 * time.Second)
			return deliverytest.NewResult(notifier.OutcomeSent, "")
		}
		w.Accept(deliverytest.NewRequest("alert", "first"))
		w.Accept(deliverytest.NewRequest("alert", "second"))
		time.Sleep(3 * time.Second)
		got, err := w.Engine.Backlog(t.Context())
		if err != nil || !slices.ContainsFunc(got, func(b ledger.Backlog) bool {
			return b.Reason == notifier.ReasonDue && b.Count == 1 && !b.OldestDue.IsZero()
		}) {
			t.Errorf("got %+v, %v; want the second, which has waited for three seconds", got, err)
		}
	})
}

// Content is returned unless the policy marks a variable as secret.
func TestContent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t,
			deliverytest.WithPolicy("login", strings.Replace(deliverytest.DefaultPolicies["alert"], "{required: true}", "{required: true, code: true}", 1)))
		id := notifier.DeliveryID{Notification: w.Accept(deliverytest.NewRequest("alert", "k")).ID}
		content, err := w.Engine.Content(t.Context(), "default", id)
		var got map[string]string
		if err != nil || json.Unmarshal(content, &got) != nil || got["title"] != "k" || got["body"] != "hello" {
			t.Errorf("got %s, %v; want the rendered message", content, err)
		}
		_, err = w.Engine.Content(t.Context(), "other", id)
		wantField(t, err, notifier.CodeNotFound, "")
		id.Ordinal = 1
		_, err = w.Engine.Content(t.Context(), "default", id)
		wantField(t, err, notifier.CodeNotFound, "")
		_, err = w.Engine.Content(t.Context(), "default", notifier.DeliveryID{Notification: w.Accept(deliverytest.NewRequest("login", "1234")).ID})
		wantField(t, err, notifier.CodeForbidden, "")
	})
}

func TestOverview_InvalidQueries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		for step, since := range map[time.Duration]time.Time{
			0: time.Now(), time.Second: time.Now(), 90 * time.Second: time.Now(), time.Minute: time.Now().AddDate(0, 0, -8), time.Hour: {},
		} {
			_, err := w.Engine.Tallies(t.Context(), tally.Activity("default"), since, step)
			wantField(t, err, notifier.CodeInvalid, "step")
		}
		if _, err := w.Engine.Tallies(t.Context(), tally.Activity("default"), time.Now().AddDate(0, 0, -7), time.Minute); err != nil {
			t.Errorf("a week by minutes: %v", err)
		}
	})
}
