package recipients

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestRoute(t *testing.T) {
	t.Parallel()
	const (
		claimFirst, sendFirst = "order: claim_first\nexpires_after: 1h\n", "order: send_first\nexpires_after: 1h\n"
		twoAccounts           = "route: first\nchannels: [{channel: email, account: main, give_up_after: 10s}, {channel: email, account: backup}]\n"
		gaveUp, push, both    = "suppressed gave_up", "k:shop", "k:shop k:main"
		deadline, slow        = 10 * time.Second, 15 * time.Second
	)
	down := deliverytest.RespondRetryAfter(time.Minute)
	for name, tc := range map[string]struct {
		policy     string
		first      deliverytest.Response
		end, calls string
		last       time.Duration
	}{
		"sent":      {sendFirst + deliverytest.PushThenEmail, deliverytest.RespondOK, "sent, " + gaveUp, push, 0},
		"rejected":  {sendFirst + deliverytest.PushThenEmail, deliverytest.RespondRefused, "rejected refused, sent", both, 0},
		"deadline":  {sendFirst + deliverytest.PushThenEmail, down, gaveUp + ", sent", both, deadline},
		"in flight": {sendFirst + deliverytest.PushThenEmail, deliverytest.RespondLost.After(slow), gaveUp + ", sent", both, deadline},
		"unknown stop": {sendFirst + deliverytest.PushThenEmail + "unknown: stop",
			deliverytest.RespondLost.After(slow), "unknown reply_lost, " + gaveUp, push, 0},
		"claim_first refused":     {claimFirst + deliverytest.PushThenEmail, deliverytest.RespondTransient, "rejected refused, " + gaveUp, push, 0},
		"claim_first sent late":   {claimFirst + deliverytest.PushThenEmail, deliverytest.RespondOK.After(slow), "sent, " + gaveUp, push, 0},
		"claim_first unsent late": {claimFirst + deliverytest.PushThenEmail, down.After(slow), gaveUp + ", sent", both, slow},
		"account has its own claim": {claimFirst + twoAccounts + deliverytest.OnePerHour,
			deliverytest.RespondBadContent, "rejected bad_content, sent", "k:main k:backup", 0},
		"account waits for the cap unit": {sendFirst + twoAccounts + deliverytest.OnePerHour,
			deliverytest.RespondOK.After(slow), "sent, " + gaveUp, "k:main", 0},
	} {
		deliverytest.RunScenario(t, name, tc.policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(tc.first)
			got := s.Accept(deliverytest.NoteRequest("k"))
			if states := deliverytest.DescribeStates(got.Fresh); states != "pending due, pending next_channel" || got.Fresh.Deliveries[1].Hop != 2 {
				s.T.Errorf("accepted as %+v", got.Fresh.Deliveries)
			}
			s.WantEnd(got.ID, tc.end)
			s.WantCalls(tc.calls, tc.last)
		})
	}
	for name, p := range map[string]notifier.Pause{
		"channel paused": {Channel: notifier.ChannelAPNs, Why: "a test"},
		"type paused":    {Type: "note", Why: "a test"},
	} {
		deliverytest.RunScenario(t, name, sendFirst+deliverytest.PushThenEmail, func(s *deliverytest.Scenario) {
			pause := s.Pause(p)
			id := s.Submit(deliverytest.NoteRequest("k"))
			time.Sleep(3 * deadline)
			s.ScriptResponses(deliverytest.RespondOK.After(3 * time.Second))
			s.Resume(pause.ID)
			s.WantEnd(id, "sent, "+gaveUp)
			s.WantCalls(push, 3*deadline)
		})
	}
	const bothPushes = "route: first\nchannels: [{channel: apns, give_up_after: 10s}, {channel: fcm, same_hop: true}, {channel: email, account: main}]\n"
	deliverytest.RunScenario(t, "same_hop", sendFirst+bothPushes, func(s *deliverytest.Scenario) {
		req := deliverytest.NoteRequest("both")
		req.To[notifier.ChannelFCM] = []notifier.Address{{Value: "phone"}}
		s.WantEnd(s.Submit(req), "sent, sent, "+gaveUp)
		req.Key, req.To[notifier.ChannelAPNs] = "fcm", nil
		s.ScriptResponses(down)
		s.WantEnd(s.Submit(req), gaveUp+", sent")
		s.WantCalls("both:shop both:shop fcm:shop fcm:main", deadline)
	}, func(_ *testing.T, c *delivery.Config) {
		c.Kinds[notifier.ChannelFCM], c.Accounts[notifier.ChannelFCM] = deliverytest.FakeKind{Name: notifier.ChannelFCM}, c.Accounts[notifier.ChannelAPNs]
	})
	deliverytest.RunScenario(t, "capped", sendFirst+deliverytest.PushThenEmail+deliverytest.OnePerHour, func(s *deliverytest.Scenario) {
		s.Submit(deliverytest.NoteRequest("k"))
		s.WantEnd(s.Submit(deliverytest.NoteRequest("second")), "suppressed capped, "+gaveUp)
		s.WantCalls(push, 0)
	})
	deliverytest.RunScenario(t, "keyed resend capped",
		sendFirst+twoAccounts+deliverytest.OnePerHour+"unknown: resend_keyed\nretry: {initial: 100ms}", func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondLost, deliverytest.RespondLost)
			s.Submit(deliverytest.NoteRequest("k"))
			time.Sleep(slow)
			s.WantCalls("k:main k:main", 0)
		})
	deliverytest.RunScenario(t, "claim_first redrive and a late receipt for another hop",
		claimFirst+deliverytest.PushThenEmail, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondBadContent, deliverytest.RespondLost)
			id := s.Submit(deliverytest.NoteRequest("k"))
			s.WantEnd(id, "rejected bad_content, unknown reply_lost")
			pause := s.Pause(notifier.Pause{Type: "note", Why: "a test"})
			receipt := deliverytest.NewReceipt(notifier.DeliveryID{Notification: id, Ordinal: 1}, notifier.StateDelivered, "")
			_, _, err := s.Engine.Resolve(s.T.Context(), "default", notifier.Resolution{ID: receipt.Delivery, Force: true})
			err = errors.Join(err, s.RedriveFirst(id), s.Ledger.AddEvidenceMany(s.T.Context(), "m-1", []ledger.Evidence{ledger.ReceiptEvidence(&receipt)}))
			if err != nil {
				s.T.Fatal(err)
			}
			s.Resume(pause.ID)
			s.WantEnd(id, "rejected bad_content, delivered, "+gaveUp+", "+gaveUp)
			s.WantCalls(both, 0)
		})
	deliverytest.RunScenario(t, "many deadlines at once", sendFirst+deliverytest.PushThenEmail, func(s *deliverytest.Scenario) {
		ids := make([]notifier.ID, 300) // more than one batch of due routes
		for i := range ids {
			s.ScriptResponses(down)
			ids[i] = s.Submit(deliverytest.NoteRequest(deliverytest.NumberedKey(i)))
		}
		time.Sleep(deadline + 1500*time.Millisecond)
		for _, id := range ids {
			s.WantStates(id, gaveUp+", sent")
		}
	})
}

// countRouteCalls is a ledger that counts the commits that advance routes, and the routes in them.
type countRouteCalls struct {
	*deliverytest.FaultyLedger
	commits, routes atomic.Int64
}

func (l *countRouteCalls) AdvanceRoutes(ctx context.Context, ids []notifier.ID, o route.Options) (route.Result, error) {
	l.commits.Add(1)
	l.routes.Add(int64(len(ids)))
	return l.FaultyLedger.AdvanceRoutes(ctx, ids, o)
}

func TestRoute_Cost(t *testing.T) {
	t.Parallel()
	const count, policy = 20, "order: send_first\nexpires_after: 1h\npriority: bulk\n" + deliverytest.PushThenEmail
	l := &countRouteCalls{}
	deliverytest.RunScenario(t, "a queued campaign", policy, func(s *deliverytest.Scenario) {
		pause := s.Pause(notifier.Pause{Channel: notifier.ChannelAPNs, Why: "a test"})
		var last notifier.ID
		for i := range count {
			last = s.Submit(deliverytest.NoteRequest(deliverytest.NumberedKey(i)))
		}
		time.Sleep(time.Minute)
		if commits, routes := l.commits.Swap(0), l.routes.Load(); commits > 2 || routes != count {
			s.T.Errorf("waiting took %d evaluations in %d commits, want %d in at most 2", routes, commits, count)
		}
		s.Resume(pause.ID)
		s.WantEnd(last, "sent, suppressed gave_up")
		if commits := l.commits.Load(); commits > count/2 {
			s.T.Errorf("closing %d routes took %d commits", count, commits)
		}
	}, func(_ *testing.T, c *delivery.Config) {
		l.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
		c.Ledger = enginestore.NewHandle(l)
		c.SoleOwner = false
	})
}

// failingAdvances is a ledger that cannot advance routes while failing is true.
type failingAdvances struct {
	*deliverytest.FaultyLedger
	failing atomic.Bool
}

func (l *failingAdvances) AdvanceRoutes(ctx context.Context, ids []notifier.ID, o route.Options) (route.Result, error) {
	if l.failing.Load() {
		return route.Result{}, context.DeadlineExceeded
	}
	return l.FaultyLedger.AdvanceRoutes(ctx, ids, o)
}

// If a worker cannot advance the route of a hop that it has ended, the sweep does so long before the hop's deadline.
func TestRoute_FailedAdvance(t *testing.T) {
	t.Parallel()
	const policy = "order: send_first\nexpires_after: 12h\nroute: first\nchannels: [{channel: apns, give_up_after: 1h}, {channel: email, account: main}]\n"
	for _, priority := range []string{"high", "normal", "bulk"} {
		for name, tc := range map[string]struct {
			first      deliverytest.Response
			stuck, end string
		}{
			"sent":     {deliverytest.RespondOK, "sent, pending next_channel", "sent, suppressed gave_up"},
			"rejected": {deliverytest.RespondRefused, "rejected refused, pending next_channel", "rejected refused, sent"},
		} {
			l := &failingAdvances{}
			deliverytest.RunScenario(t, priority+" "+name, policy+"priority: "+priority, func(s *deliverytest.Scenario) {
				l.failing.Store(true)
				s.ScriptResponses(tc.first)
				id := s.Submit(deliverytest.NoteRequest("k"))
				time.Sleep(5 * time.Second)
				s.WantStates(id, tc.stuck)
				l.failing.Store(false)
				time.Sleep(2 * time.Second)
				s.WantStates(id, tc.end)
			}, func(_ *testing.T, c *delivery.Config) {
				l.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
				c.Ledger = enginestore.NewHandle(l)
			})
		}
	}
}

// bounce stores a failure receipt for a delivery, as the provider of email.main would.
func bounce(s *deliverytest.Scenario, id notifier.ID, ordinal uint16) {
	time.Sleep(time.Second)
	s.PostReceipt("email.main",
		deliverytest.NewReceipt(notifier.DeliveryID{Notification: id, Ordinal: ordinal}, notifier.StateRejected, notifier.ReasonRefused))
}

func TestRoute_Resumed(t *testing.T) {
	t.Parallel()
	const base, bounced, gaveUp = "order: send_first\nexpires_after: 1h\nroute: first\n", "rejected refused", "suppressed gave_up"
	const emailThenPush = base + "retry: {max_attempts: 1, max_unknown: 1}\nchannels: [{channel: email, account: main, give_up_after: 10s}, {channel: apns}]"
	redriveDead := func(s *deliverytest.Scenario, want notifier.Acted) {
		s.T.Helper()
		got, err := s.Engine.RedriveAll(s.T.Context(), deliverytest.NewSelection(notifier.Filter{}), notifier.Redrive{})
		s.WantActed(got, err, want)
	}
	const dead = "dead attempts_used"
	deliverytest.RunScenario(t, "a bulk redrive includes the route's own redrive", emailThenPush, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondOK, deliverytest.RespondTransient, deliverytest.RespondTransient)
		id := s.Submit(deliverytest.NoteRequest("k"))
		bounce(s, id, 0)
		s.WantEnd(id, bounced+", "+gaveUp+", "+dead)
		redriveDead(s, notifier.Acted{Done: 1})
		s.WantEnd(id, bounced+", "+gaveUp+", "+dead+", "+dead)
		redriveDead(s, notifier.Acted{Already: 1, Skipped: 1})
	})
	deliverytest.RunScenario(t, "a retried bulk redrive skips what its restart led to", emailThenPush, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondTransient, deliverytest.RespondTransient, deliverytest.RespondOK, deliverytest.RespondTransient)
		id := s.Submit(deliverytest.NoteRequest("k"))
		s.WantEnd(id, dead+", "+dead)
		redriveDead(s, notifier.Acted{Done: 1, Already: 1})
		s.WantEnd(id, dead+", "+dead+", sent, "+gaveUp)
		bounce(s, id, 2)
		s.WantEnd(id, dead+", "+dead+", "+bounced+", "+gaveUp+", "+dead)
		redriveDead(s, notifier.Acted{Already: 2, Skipped: 1})
	})
	const keyed = base + "unknown: resend_keyed\nretry: {initial: 1m, max: 1m}\n" +
		"channels: [{channel: email, account: backup, give_up_after: 1s}, {channel: email, account: main}]"
	for scope, end := range map[string]string{"": "sent", "another server": gaveUp} {
		deliverytest.RunScenario(t, "a keyed hop ends as "+end, keyed, func(s *deliverytest.Scenario) {
			s.WithLock(func() { s.Window = time.Hour })
			s.ScriptResponses(deliverytest.RespondLost)
			id := s.Submit(deliverytest.NoteRequest("k"))
			s.WantEnd(id, gaveUp+", sent")
			s.WithLock(func() { s.Scope = scope })
			bounce(s, id, 1)
			s.WantEnd(id, gaveUp+", "+bounced+", "+end)
		})
	}
}

// A suppressed send_first notification is listed as needing attention until an operator removes the suppression and
// redrives it.
func TestRoute_UnreachedNeedsAttention(t *testing.T) {
	t.Parallel()
	deliverytest.RunScenario(t, "suppressed", "order: send_first\nexpires_after: 1h\n"+deliverytest.PushThenEmail, func(s *deliverytest.Scenario) {
		ctx := s.T.Context()
		wantGroups := func(want string) {
			s.T.Helper()
			groups, err := s.Engine.Unresolved(ctx, "default")
			got := ""
			for _, g := range groups {
				got += fmt.Sprintf("%d %s %s;", g.Count, g.Channel, g.Reason)
			}
			if err != nil || got != want {
				s.T.Errorf("groups: got %q, %v; want %q", got, err, want)
			}
		}
		blocker, err := s.Engine.Suppress(notifier.Suppression{Tenant: "default", Recipient: "u_1", Cause: notifier.CauseOperator})
		if _, optOutErr := s.Engine.Suppress(notifier.Suppression{Tenant: "default", Recipient: "u_2", Cause: notifier.CauseUnsubscribe}); err != nil || optOutErr != nil {
			s.T.Fatal(err, optOutErr)
		}
		id, declined := s.Submit(deliverytest.NoteRequest("k")), deliverytest.NoteRequest("declined")
		declined.Recipient = "u_2"
		s.WantEnd(id, "suppressed suppression, suppressed suppression")
		s.WantEnd(s.Submit(declined), "suppressed suppression, suppressed gave_up")
		wantGroups("1 apns suppression;1 email suppression;")

		if e, ok := errors.AsType[*notifier.Error](s.RedriveFirst(id)); !ok || e.Code != notifier.CodeStateConflict || e.Details["suppression"] != blocker.ID {
			s.T.Errorf("redrive: got %+v, want a conflict that names %s", e, blocker.ID)
		}
		if _, err := s.Engine.RedriveAll(ctx, deliverytest.NewSelection(notifier.Filter{State: notifier.StateSuppressed}), notifier.Redrive{}); err == nil {
			s.T.Error("a bulk redrive of suppressed deliveries was accepted without a reason")
		}
		if _, err := s.Engine.Unsuppress("default", blocker.ID, "ann", ""); err != nil {
			s.T.Fatal(err)
		}
		acted, err := s.Engine.RedriveAll(ctx, deliverytest.NewSelection(notifier.Filter{Reason: notifier.ReasonSuppression}), notifier.Redrive{})
		if err != nil || acted.Done != 1 || acted.Already != 1 || acted.Refused != 1 {
			s.T.Errorf("bulk redrive: got %+v, %v; want one restart, and the unsubscribed delivery refused", acted, err)
		}
		s.WantEnd(id, "suppressed suppression, suppressed suppression, sent, suppressed gave_up")
		s.WantCalls("k:shop", 0)
		wantGroups("")
	})
}
