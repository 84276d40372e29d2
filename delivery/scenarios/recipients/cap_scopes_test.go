package recipients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// withSMS adds an SMS account that shares the scenario's log.
func withSMS(_ *testing.T, c *delivery.Config) {
	c.Kinds[notifier.ChannelSMS] = deliverytest.FakeKind{Name: notifier.ChannelSMS}
	c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{"sms": c.Accounts[notifier.ChannelAPNs]["shop"]}
}

const (
	smsAndEmail  = "order: send_first\nexpires_after: 1h\nchannels: [{channel: sms}, {channel: email, account: main}]\n"
	smsThenEmail = "order: send_first\nexpires_after: 1h\nroute: first\nchannels: [{channel: sms, give_up_after: 1m}, {channel: email, account: main}]\n"
	capped       = "suppressed capped"
)

func TestCaps_Scopes(t *testing.T) {
	t.Parallel()
	type send struct{ to, want string }
	for name, tc := range map[string]struct {
		policy string
		sends  []send
	}{
		"address": {smsAndEmail + "caps: [{name: a, scope: address, limit: 1, window: 1h}]", []send{
			{"ann@example.com", "sent"}, {"Ann+2@Example.com", capped}, {"+ann@example.com", "sent"}, {"+12025550123", "sent"}, {"+1(202)555-0123", capped},
			{"+525555550100", "sent"}, {"+5215555550100", capped}}},
		"address with a high limit": {smsAndEmail + "caps: [{name: a, scope: address, limit: 2000, window: 1h}, {name: b, scope: address, limit: 1, window: 1h}]", []send{
			{"ann@example.com", "sent"}, {"ann@example.com", capped}}},
		"country": {smsAndEmail + "caps: [{name: a, scope: country, except: [us], limit: 1, window: 1h}]", []send{
			{"+12025550123", "sent"}, {"+12025550124", "sent"}, {"+18765550123", "sent"}, {"+18765550124", capped}, {"+4915123456789", "sent"},
			{"+881612345678", "sent"}, {"+882161234567", capped}, {"ann@example.com", "sent"}, {"bob@example.com", "sent"}}},
		"tenant counts each address and channel": {smsAndEmail + "caps: [{name: a, scope: tenant, limit: 2, window: 1h}]", []send{
			{"ann@example.com bob@example.com", "sent, sent"}, {"eve@example.com", capped}, {"+12025550123", "sent"}}},
		"tenant abroad": {smsAndEmail + "caps: [{name: a, scope: tenant, on: [sms], except: [US], limit: 1, window: 1h}]", []send{
			{"+4915123456789", "sent"}, {"+998901230000", capped}, {"+12025550123", "sent"}}},
		"a narrow denial spends nothing wider": {smsAndEmail + "caps: [{name: a, scope: tenant, limit: 2, window: 1h}, {name: b, scope: address, limit: 1, window: 1h}]", []send{
			{"ann@example.com", "sent"}, {"ann@example.com", capped}, {"bob@example.com", "sent"}}},
		"a capped SMS falls back": {smsThenEmail + "caps: [{name: a, scope: country, limit: 1, window: 1h}]", []send{
			{"+998901230000 ann@example.com", "sent, suppressed gave_up"}, {"+998901230001 bob@example.com", capped + ", sent"}}},
		"a capped email does not fall back": {"order: send_first\nexpires_after: 1h\nroute: first\nchannels: [{channel: email, account: main, give_up_after: 1m}, {channel: sms}]\n" +
			"caps: [{name: a, scope: tenant, limit: 1, window: 1h}]", []send{
			{"+12025550123 ann@example.com", "sent, suppressed gave_up"}, {"+12025550124 bob@example.com", capped + ", suppressed gave_up"}}},
	} {
		deliverytest.RunScenario(t, name, tc.policy, func(s *deliverytest.Scenario) {
			for i, m := range tc.sends {
				s.WantEnd(s.Submit(deliverytest.NoteTo(fmt.Sprint(i, ":", m.to), strings.Fields(m.to)...)), m.want)
			}
			other := deliverytest.NoteTo("another tenant", strings.Fields(tc.sends[0].to)...)
			other.Tenant = "bank"
			if n, err := s.Engine.Notification(s.T.Context(), "bank", s.Submit(other)); err != nil || deliverytest.DescribeStates(n) != tc.sends[0].want {
				s.T.Errorf("another tenant: got %+v, %v; want %s", n, err, tc.sends[0].want)
			}
		}, withSMS)
	}

	deliverytest.RunScenario(t, "a wide denial refunds the narrow caps",
		smsAndEmail+"caps: [{name: a, scope: country, limit: 1, window: 1m}, {name: b, limit: 1, window: 1h}]", func(s *deliverytest.Scenario) {
			s.Submit(deliverytest.NoteTo("a", "+998901230000"))
			req := deliverytest.NoteTo("b", "+998901230001")
			if d := s.WaitEnded(s.Submit(req)); d.Cause != "country_cap" {
				s.T.Errorf("got the cause %q, want country_cap", d.Cause)
			}
			usage, err := s.Engine.CapUsage(s.T.Context(), notifier.CapQuery{Tenant: "default"})
			if err != nil || len(usage) != 1 || usage[0].Country != "UZ" || *usage[0].Count != 1 {
				s.T.Errorf("got %+v, %v; want one send to UZ", usage, err)
			}
			time.Sleep(62 * time.Second)
			req.Key = "c"
			s.WantEnd(s.Submit(req), "sent")
		}, withSMS)
	deliverytest.RunScenario(t, "copies are exempt from an address cap",
		smsAndEmail+"caps: [{name: a, scope: address, limit: 1, window: 1h}]", func(s *deliverytest.Scenario) {
			for _, key := range []string{"ann", "bob"} {
				req := deliverytest.NoteTo(key, key+"@example.com", "archive@example.com")
				req.To[notifier.ChannelEmail][1].Role = notifier.RoleBcc
				s.WantEnd(s.Submit(req), "sent, sent")
			}
		}, withSMS)
}

func TestCaps_UnitHeldByOwnNotification(t *testing.T) {
	t.Parallel()
	const policy = "order: %s\nexpires_after: 1h\nchannels: [{channel: apns}, {channel: email, account: main}]\ncaps: [{name: a, on: [apns, email], limit: 1, window: 1h, then: %s}]"
	for _, order := range []string{"send_first", "claim_first"} {
		for _, then := range []string{"suppress", "defer"} {
			deliverytest.RunScenario(t, order+" "+then+" waits for a refund", fmt.Sprintf(policy, order, then), func(s *deliverytest.Scenario) {
				s.ScriptResponses(deliverytest.RespondBadContent.After(3 * time.Second))
				id := s.Submit(deliverytest.NoteRequest("a"))
				time.Sleep(10 * time.Second)
				if n, err := s.Engine.Notification(s.T.Context(), "default", id); err != nil || n.Counts[notifier.StateSent] != 1 || n.Counts[notifier.StateRejected] != 1 {
					s.T.Errorf("got %+v, %v; want one rejected and one sent", n, err)
				}
			})
		}
		deliverytest.RunScenario(t, order+" still enforces the limit", fmt.Sprintf(policy, order, "suppress"), func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondOK.After(3 * time.Second))
			s.Submit(deliverytest.NoteRequest("a"))
			s.WantEnd(s.Submit(deliverytest.NoteRequest("b")), capped+", "+capped)
			time.Sleep(10 * time.Second)
			s.WithLock(func() {
				if len(s.Calls) != 1 {
					s.T.Errorf("got the calls %v, want one", s.Calls)
				}
			})
		})
	}
}

// The redrives of a channel's addresses count once, also after the counts are rebuilt. A redrive of a redrive counts again.
func TestCaps_RedrivesCountOncePerChannel(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		n := startCapNode(t, l, sole, "order: send_first\nexpires_after: 1h\nunknown: stop\ncaps: [{name: a, limit: 3, window: 1h}]")
		n.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply, deliverytest.LostReply, deliverytest.LostReply, deliverytest.LostReply)
		req := deliverytest.NewRequest("note", "a")
		req.To[notifier.ChannelAPNs] = []notifier.Address{{Value: "phone"}, {Value: "tablet"}, {Value: "watch"}}
		id := n.Accept(req).ID
		for round := range 3 {
			n.awaitCounts(id, notifier.StateUnknown, 3*round+3)
			if round == 1 {
				n.restart()
				n.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
			}
			for i := range 3 {
				if _, _, err := n.Redrive(notifier.DeliveryID{Notification: id, Ordinal: uint16(3*round + i)}); err != nil {
					t.Fatal(err)
				}
			}
		}
		n.awaitCounts(id, notifier.StateSuppressed, 3)
	})
}

// capNode is an engine with the type "note", whose cap counts are in memory and are rebuilt at each restart.
type capNode struct {
	*deliverytest.World
	restart func()
}

func startCapNode(t *testing.T, l deliverytest.CheckedLedger, sole bool, policy string) *capNode {
	n := &capNode{World: &deliverytest.World{T: t, Stop: func() {}}}
	start := func(sole bool) {
		n.Stop()
		n.Engine, n.Provider, n.Stop = deliverytest.StartEngine(t, l, sole,
			deliverytest.WithPolicy("note", policy+"\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\n"))
	}
	start(sole)
	n.restart = func() { start(true) } // a sole owner loads the counts from the ledger
	t.Cleanup(func() { n.Stop() })
	return n
}

func (n *capNode) awaitCounts(id notifier.ID, state notifier.State, want int) {
	n.T.Helper()
	deliverytest.WaitUntil(n.T, fmt.Sprint(want, " deliveries are ", state), func() bool {
		got, err := n.Engine.Notification(n.T.Context(), "default", id)
		return err == nil && got.Counts[state] == want
	})
}

// sendAndWait sends a notification, and waits until it is sent or paused.
func (n *capNode) sendAndWait(key string, paused bool) notifier.ID {
	n.T.Helper()
	id := n.Accept(deliverytest.NewRequest("note", key)).ID
	var got string
	deliverytest.WaitUntil(n.T, key+" is sent or paused", func() bool {
		d, err := n.Engine.Notification(n.T.Context(), "default", id)
		if err == nil {
			got = deliverytest.DescribeStates(d)
		}
		return got == "sent" || got == "pending paused"
	})
	if (got != "sent") != paused {
		n.T.Fatalf("%s is %s", key, got)
	}
	return id
}

func (n *capNode) onlyPause() notifier.Pause {
	n.T.Helper()
	all, err := n.Engine.Pauses(n.T.Context())
	if err != nil || len(all) != 1 || all[0].Cause != notifier.PauseCap || all[0].Type != "note" || all[0].Tenant != "default" || all[0].FirstExpiry.IsZero() {
		n.T.Fatalf("got %+v, %v; want the pause of one cap", all, err)
	}
	return all[0]
}

const pausingCap = "order: claim_first\ncaps: [{name: runaway, scope: tenant, limit: 2, window: 1h, then: pause}]"

func TestCapPause_ResumeApprovesOnlyDueDeliveries(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		n := startCapNode(t, l, sole, pausingCap)
		n.sendAndWait("a", false)
		n.sendAndWait("b", false)
		held := []notifier.ID{n.sendAndWait("c", true), n.sendAndWait("d", true), n.sendAndWait("e", true)}
		n.awaitCounts(n.Accept(deliverytest.NewRequest("nudge", "another type")).ID, notifier.StateSent, 1)
		p := n.onlyPause()
		for range 2 {
			if _, err := n.Engine.Resume(p.ID, "ann", "intended"); err != nil {
				t.Fatal(err)
			}
		}
		for _, id := range held {
			n.awaitCounts(id, notifier.StateSent, 1)
		}
		// The count restarts, and a rebuild includes neither the approved deliveries nor the earlier ones.
		n.sendAndWait("f", false)
		n.restart()
		n.sendAndWait("g", false)
		n.sendAndWait("h", true)
		if n.onlyPause(); n.Provider.RequestCount() != 1 {
			t.Errorf("the provider got %d requests after the restart, want 1", n.Provider.RequestCount())
		}
	})
}

func TestCapPause_CancelApprovesNothing(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		n, ctx := startCapNode(t, l, sole, pausingCap), t.Context()
		n.sendAndWait("a", false)
		n.sendAndWait("b", false)
		held, tomorrow := n.sendAndWait("c", true), deliverytest.NewRequest("note", "tomorrow")
		tomorrow.SendAt = time.Now().Add(24 * time.Hour)
		scheduled, p, admin := n.Accept(tomorrow).ID, n.onlyPause(), n.Engine
		if count, err := admin.CountHeld(ctx, &p); count.Deliveries != 1 || count.More || err != nil {
			t.Errorf("got %+v, %v; want 1 held delivery", count, err)
		}
		for _, want := range []int{1, 0} {
			if acted, err := admin.CancelHeld(ctx, &p, "", notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann"}); err != nil || acted.Done != want {
				t.Errorf("got %+v, %v; want %d cancelled", acted, err, want)
			}
		}
		n.awaitCounts(held, notifier.StateCancelled, 1)
		n.awaitCounts(scheduled, notifier.StatePending, 1)
		if _, err := n.Engine.Resume(p.ID, "bob", "a stale page"); err != nil {
			t.Fatal(err)
		}
		n.restart()
		if n.sendAndWait("d", true); n.onlyPause().ID == p.ID {
			t.Error("the first pause did not end")
		}
	})
}

func TestCapPause_Schedules(t *testing.T) {
	t.Parallel()
	const policy = "order: send_first\nexpires_after: 1h\nchannels: [{channel: apns}]\ncaps: [{name: runaway, scope: tenant, limit: 1, window: 1h, then: pause}]\n"
	resume := func(s *deliverytest.Scenario) {
		if _, err := s.Engine.Resume((&capNode{World: s.World}).onlyPause().ID, "ann", ""); err != nil {
			s.T.Fatal(err)
		}
	}
	// Two deliveries become due a minute after the resume, so one of them pauses the type again.
	for name, delay := range map[string]func(*notifier.Request){
		"scheduled deliveries are not approved":      func(r *notifier.Request) { r.SendAt = time.Now().Add(time.Minute) },
		"deliveries in quiet hours are not approved": func(r *notifier.Request) { r.TimeZone = "+01:00" },
	} {
		deliverytest.RunScenario(t, name, policy+`quiet_hours: {from: "01:00", to: "01:01", zone: UTC}`, func(s *deliverytest.Scenario) {
			s.Submit(deliverytest.NoteRequest("a"))
			s.WantStates(s.Submit(deliverytest.NoteRequest("b")), "pending paused")
			for _, key := range []string{"later", "later too"} {
				req := deliverytest.NoteRequest(key)
				delay(&req)
				s.Submit(req)
			}
			resume(s)
			time.Sleep(70 * time.Second)
			(&capNode{World: s.World}).onlyPause()
			s.WithLock(func() {
				if len(s.Calls) != 3 || !slices.ContainsFunc(s.Calls, func(c deliverytest.LoggedCall) bool { return c.Name == "b:shop" }) {
					s.T.Errorf("got the calls %v, want a, b and one later delivery", s.Calls)
				}
			})
		})
	}
	deliverytest.RunScenario(t, "the pause spares attempts under the limit", policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondOK.ConnectingFor(5 * time.Second))
		first := s.Submit(deliverytest.NoteRequest("a"))
		s.WantStates(s.Submit(deliverytest.NoteRequest("b")), "pending paused")
		s.WantEnd(first, "sent")
	})
	store := deliverytest.NewFlakyStore()
	deliverytest.RunScenario(t, "waits for Redis", policy+"redis_down: proceed", func(s *deliverytest.Scenario) {
		store.Away.Store(true)
		s.WantStates(s.Submit(deliverytest.NoteRequest("a")), "pending redis_down")
	}, func(_ *testing.T, c *delivery.Config) { store.InstallInto(c, nil) })
}
