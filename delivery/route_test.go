package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

const pushThenEmail = "route: first\nchannels: [{channel: apns, give_up_after: 10s}, {channel: email, account: main}]\n"

func TestRoute(t *testing.T) {
	t.Parallel()
	const (
		claimFirst, sendFirst = "order: claim_first\nexpires_after: 1h\n", "order: send_first\nexpires_after: 1h\n"
		twoAccounts           = "route: first\nchannels: [{channel: email, account: main, give_up_after: 10s}, {channel: email, account: backup}]\n"
		gaveUp, push, both    = "suppressed gave_up", "k:shop", "k:shop k:main"
		deadline, slow        = 10 * time.Second, 15 * time.Second
	)
	down := respondRetryAfter(time.Minute)
	for name, tc := range map[string]struct {
		policy     string
		first      response
		end, calls string
		last       time.Duration
	}{
		"sent":                           {sendFirst + pushThenEmail, respondOK, "sent, " + gaveUp, push, 0},
		"rejected":                       {sendFirst + pushThenEmail, respondRefused, "rejected refused, sent", both, 0},
		"deadline":                       {sendFirst + pushThenEmail, down, gaveUp + ", sent", both, deadline},
		"in flight":                      {sendFirst + pushThenEmail, respondLost.after(slow), gaveUp + ", sent", both, deadline},
		"unknown stop":                   {sendFirst + pushThenEmail + "unknown: stop", respondLost.after(slow), "unknown reply_lost, " + gaveUp, push, 0},
		"claim_first refused":            {claimFirst + pushThenEmail, respondTransient, "rejected refused, " + gaveUp, push, 0},
		"claim_first sent late":          {claimFirst + pushThenEmail, respondOK.after(slow), "sent, " + gaveUp, push, 0},
		"claim_first unsent late":        {claimFirst + pushThenEmail, down.after(slow), gaveUp + ", sent", both, slow},
		"account has its own claim":      {claimFirst + twoAccounts + onePerHour, respondBadContent, "rejected bad_content, sent", "k:main k:backup", 0},
		"account waits for the cap unit": {sendFirst + twoAccounts + onePerHour, respondOK.after(slow), "sent, " + gaveUp, "k:main", 0},
	} {
		runScenario(t, name, tc.policy, func(s *scenario) {
			s.scriptResponses(tc.first)
			got := s.accept(noteRequest("k"))
			if states := describeStates(got.Fresh); states != "pending due, pending next_channel" || got.Fresh.Deliveries[1].Hop != 2 {
				s.t.Errorf("accepted as %+v", got.Fresh.Deliveries)
			}
			s.wantEnd(got.ID, tc.end)
			s.wantCalls(tc.calls, tc.last)
		})
	}
	for name, p := range map[string]notifier.Pause{
		"channel paused": {Channel: notifier.ChannelAPNs, Why: "a test"},
		"type paused":    {Type: "note", Why: "a test"},
	} {
		runScenario(t, name, sendFirst+pushThenEmail, func(s *scenario) {
			pause := s.pause(p)
			id := s.send(noteRequest("k"))
			time.Sleep(3 * deadline)
			s.scriptResponses(respondOK.after(3 * time.Second))
			s.resume(pause.ID)
			s.wantEnd(id, "sent, "+gaveUp)
			s.wantCalls(push, 3*deadline)
		})
	}
	const bothPushes = "route: first\nchannels: [{channel: apns, give_up_after: 10s}, {channel: fcm, same_hop: true}, {channel: email, account: main}]\n"
	runScenario(t, "same_hop", sendFirst+bothPushes, func(s *scenario) {
		req := noteRequest("both")
		req.To[notifier.ChannelFCM] = []notifier.Address{{Value: "phone"}}
		s.wantEnd(s.send(req), "sent, sent, "+gaveUp)
		req.Key, req.To[notifier.ChannelAPNs] = "fcm", nil
		s.scriptResponses(down)
		s.wantEnd(s.send(req), gaveUp+", sent")
		s.wantCalls("both:shop both:shop fcm:shop fcm:main", deadline)
	}, func(_ *testing.T, c *delivery.Config) {
		c.Kinds[notifier.ChannelFCM], c.Accounts[notifier.ChannelFCM] = fakeKind{notifier.ChannelFCM}, c.Accounts[notifier.ChannelAPNs]
	})
	runScenario(t, "capped", sendFirst+pushThenEmail+onePerHour, func(s *scenario) {
		s.send(noteRequest("k"))
		s.wantEnd(s.send(noteRequest("second")), "suppressed capped, "+gaveUp)
		s.wantCalls(push, 0)
	})
	runScenario(t, "keyed resend capped", sendFirst+twoAccounts+onePerHour+"unknown: resend_keyed\nretry: {initial: 100ms}", func(s *scenario) {
		s.scriptResponses(respondLost, respondLost)
		s.send(noteRequest("k"))
		time.Sleep(slow)
		s.wantCalls("k:main k:main", 0)
	})
	runScenario(t, "claim_first redrive and a late receipt for another hop", claimFirst+pushThenEmail, func(s *scenario) {
		s.scriptResponses(respondBadContent, respondLost)
		id := s.send(noteRequest("k"))
		s.wantEnd(id, "rejected bad_content, unknown reply_lost")
		pause := s.pause(notifier.Pause{Type: "note", Why: "a test"})
		receipt := newReceipt(notifier.DeliveryID{Notification: id, Ordinal: 1}, notifier.StateDelivered, "")
		_, _, err := s.engine.Resolve(s.t.Context(), "default", notifier.Resolution{ID: receipt.Delivery, Force: true})
		err = errors.Join(err, s.redriveFirst(id), s.ledger.AddEvidenceMany(s.t.Context(), "m-1", []ledger.Evidence{ledger.ReceiptEvidence(&receipt)}))
		if err != nil {
			s.t.Fatal(err)
		}
		s.resume(pause.ID)
		s.wantEnd(id, "rejected bad_content, delivered, "+gaveUp+", "+gaveUp)
		s.wantCalls(both, 0)
	})
	runScenario(t, "many deadlines at once", sendFirst+pushThenEmail, func(s *scenario) {
		ids := make([]notifier.ID, 300) // more than one batch of due routes
		for i := range ids {
			s.scriptResponses(down)
			ids[i] = s.send(noteRequest(numberedKey(i)))
		}
		time.Sleep(deadline + 1500*time.Millisecond)
		for _, id := range ids {
			s.wantStates(id, gaveUp+", sent")
		}
	})
}

// countRouteCalls is a ledger that counts the commits that advance routes, and the routes in them.
type countRouteCalls struct {
	*faultyLedger
	commits, routes atomic.Int64
}

func (l *countRouteCalls) AdvanceRoutes(ctx context.Context, ids []notifier.ID, o route.Options) (route.Result, error) {
	l.commits.Add(1)
	l.routes.Add(int64(len(ids)))
	return l.faultyLedger.AdvanceRoutes(ctx, ids, o)
}

func TestRoute_Cost(t *testing.T) {
	t.Parallel()
	const count, policy = 20, "order: send_first\nexpires_after: 1h\npriority: bulk\n" + pushThenEmail
	l := &countRouteCalls{}
	runScenario(t, "a queued campaign", policy, func(s *scenario) {
		pause := s.pause(notifier.Pause{Channel: notifier.ChannelAPNs, Why: "a test"})
		var last notifier.ID
		for i := range count {
			last = s.send(noteRequest(numberedKey(i)))
		}
		time.Sleep(time.Minute)
		if commits, routes := l.commits.Swap(0), l.routes.Load(); commits > 2 || routes != count {
			s.t.Errorf("waiting took %d evaluations in %d commits, want %d in at most 2", routes, commits, count)
		}
		s.resume(pause.ID)
		s.wantEnd(last, "sent, suppressed gave_up")
		if commits := l.commits.Load(); commits > count/2 {
			s.t.Errorf("closing %d routes took %d commits", count, commits)
		}
	}, func(_ *testing.T, c *delivery.Config) {
		l.faultyLedger = c.Ledger.Database().(*faultyLedger)
		c.Ledger = enginestore.NewHandle(l)
		c.SoleOwner = false
	})
}

// failingAdvances is a ledger that cannot advance routes while failing is true.
type failingAdvances struct {
	*faultyLedger
	failing atomic.Bool
}

func (l *failingAdvances) AdvanceRoutes(ctx context.Context, ids []notifier.ID, o route.Options) (route.Result, error) {
	if l.failing.Load() {
		return route.Result{}, context.DeadlineExceeded
	}
	return l.faultyLedger.AdvanceRoutes(ctx, ids, o)
}

// If a worker cannot advance the route of a hop that it has ended, the sweep does so long before the hop's deadline.
func TestRoute_FailedAdvance(t *testing.T) {
	t.Parallel()
	const policy = "order: send_first\nexpires_after: 12h\nroute: first\nchannels: [{channel: apns, give_up_after: 1h}, {channel: email, account: main}]\n"
	for _, priority := range []string{"high", "normal", "bulk"} {
		for name, tc := range map[string]struct {
			first      response
			stuck, end string
		}{
			"sent":     {respondOK, "sent, pending next_channel", "sent, suppressed gave_up"},
			"rejected": {respondRefused, "rejected refused, pending next_channel", "rejected refused, sent"},
		} {
			l := &failingAdvances{}
			runScenario(t, priority+" "+name, policy+"priority: "+priority, func(s *scenario) {
				l.failing.Store(true)
				s.scriptResponses(tc.first)
				id := s.send(noteRequest("k"))
				time.Sleep(5 * time.Second)
				s.wantStates(id, tc.stuck)
				l.failing.Store(false)
				time.Sleep(2 * time.Second)
				s.wantStates(id, tc.end)
			}, func(_ *testing.T, c *delivery.Config) {
				l.faultyLedger = c.Ledger.Database().(*faultyLedger)
				c.Ledger = enginestore.NewHandle(l)
			})
		}
	}
}

// bounce stores a failure receipt for a delivery, as the provider of email.main would.
func (s *scenario) bounce(id notifier.ID, ordinal uint16) {
	time.Sleep(time.Second)
	s.postReceipt("email.main", newReceipt(notifier.DeliveryID{Notification: id, Ordinal: ordinal}, notifier.StateRejected, notifier.ReasonRefused))
}

func (s *scenario) Receipts(url string, h http.Header, body []byte) ([]notifier.Receipt, error) {
	return receiptProvider{}.Receipts(url, h, body)
}

func TestRoute_Resumed(t *testing.T) {
	t.Parallel()
	const base, bounced, gaveUp = "order: send_first\nexpires_after: 1h\nroute: first\n", "rejected refused", "suppressed gave_up"
	const emailThenPush = base + "retry: {max_attempts: 1, max_unknown: 1}\nchannels: [{channel: email, account: main, give_up_after: 10s}, {channel: apns}]"
	redriveDead := func(s *scenario, want notifier.Acted) {
		s.t.Helper()
		got, err := s.engine.RedriveAll(s.t.Context(), newSelection(notifier.Filter{}), notifier.Redrive{})
		s.wantActed(got, err, want)
	}
	const dead = "dead attempts_used"
	runScenario(t, "a bulk redrive includes the route's own redrive", emailThenPush, func(s *scenario) {
		s.scriptResponses(respondOK, respondTransient, respondTransient)
		id := s.send(noteRequest("k"))
		s.bounce(id, 0)
		s.wantEnd(id, bounced+", "+gaveUp+", "+dead)
		redriveDead(s, notifier.Acted{Done: 1})
		s.wantEnd(id, bounced+", "+gaveUp+", "+dead+", "+dead)
		redriveDead(s, notifier.Acted{Already: 1, Skipped: 1})
	})
	runScenario(t, "a retried bulk redrive skips what its restart led to", emailThenPush, func(s *scenario) {
		s.scriptResponses(respondTransient, respondTransient, respondOK, respondTransient)
		id := s.send(noteRequest("k"))
		s.wantEnd(id, dead+", "+dead)
		redriveDead(s, notifier.Acted{Done: 1, Already: 1})
		s.wantEnd(id, dead+", "+dead+", sent, "+gaveUp)
		s.bounce(id, 2)
		s.wantEnd(id, dead+", "+dead+", "+bounced+", "+gaveUp+", "+dead)
		redriveDead(s, notifier.Acted{Already: 2, Skipped: 1})
	})
	const keyed = base + "unknown: resend_keyed\nretry: {initial: 1m, max: 1m}\n" +
		"channels: [{channel: email, account: backup, give_up_after: 1s}, {channel: email, account: main}]"
	for scope, end := range map[string]string{"": "sent", "another server": gaveUp} {
		runScenario(t, "a keyed hop ends as "+end, keyed, func(s *scenario) {
			s.withLock(func() { s.window = time.Hour })
			s.scriptResponses(respondLost)
			id := s.send(noteRequest("k"))
			s.wantEnd(id, gaveUp+", sent")
			s.withLock(func() { s.scope = scope })
			s.bounce(id, 1)
			s.wantEnd(id, gaveUp+", "+bounced+", "+end)
		})
	}
}

// A suppressed send_first notification is listed as needing attention until an operator removes the suppression and
// redrives it.
func TestRoute_UnreachedNeedsAttention(t *testing.T) {
	t.Parallel()
	runScenario(t, "suppressed", "order: send_first\nexpires_after: 1h\n"+pushThenEmail, func(s *scenario) {
		ctx := s.t.Context()
		wantGroups := func(want string) {
			s.t.Helper()
			groups, err := s.engine.Unresolved(ctx, "default")
			got := ""
			for _, g := range groups {
				got += fmt.Sprintf("%d %s %s;", g.Count, g.Channel, g.Reason)
			}
			if err != nil || got != want {
				s.t.Errorf("groups: got %q, %v; want %q", got, err, want)
			}
		}
		blocker, err := s.engine.Suppress(notifier.Suppression{Tenant: "default", Recipient: "u_1", Cause: notifier.CauseOperator})
		if _, optOutErr := s.engine.Suppress(notifier.Suppression{Tenant: "default", Recipient: "u_2", Cause: notifier.CauseUnsubscribe}); err != nil || optOutErr != nil {
			s.t.Fatal(err, optOutErr)
		}
		id, declined := s.send(noteRequest("k")), noteRequest("declined")
		declined.Recipient = "u_2"
		s.wantEnd(id, "suppressed suppression, suppressed suppression")
		s.wantEnd(s.send(declined), "suppressed suppression, suppressed gave_up")
		wantGroups("1 apns suppression;1 email suppression;")

		if e, ok := errors.AsType[*notifier.Error](s.redriveFirst(id)); !ok || e.Code != notifier.CodeStateConflict || e.Details["suppression"] != blocker.ID {
			s.t.Errorf("redrive: got %+v, want a conflict that names %s", e, blocker.ID)
		}
		if _, err := s.engine.RedriveAll(ctx, newSelection(notifier.Filter{State: notifier.StateSuppressed}), notifier.Redrive{}); err == nil {
			s.t.Error("a bulk redrive of suppressed deliveries was accepted without a reason")
		}
		if _, err := s.engine.Unsuppress("default", blocker.ID, "ann", ""); err != nil {
			s.t.Fatal(err)
		}
		acted, err := s.engine.RedriveAll(ctx, newSelection(notifier.Filter{Reason: notifier.ReasonSuppression}), notifier.Redrive{})
		if err != nil || acted.Done != 1 || acted.Already != 1 || acted.Refused != 1 {
			s.t.Errorf("bulk redrive: got %+v, %v; want one restart, and the unsubscribed delivery refused", acted, err)
		}
		s.wantEnd(id, "suppressed suppression, suppressed suppression, sent, suppressed gave_up")
		s.wantCalls("k:shop", 0)
		wantGroups("")
	})
}
