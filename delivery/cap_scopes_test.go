package delivery_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// withSMS adds an SMS account that shares the scenario's log.
func withSMS(_ *testing.T, c *delivery.Config) {
	c.Kinds[notifier.ChannelSMS] = fakeKind{notifier.ChannelSMS}
	c.Accounts[notifier.ChannelSMS] = map[string]delivery.Account{"sms": c.Accounts[notifier.ChannelAPNs]["shop"]}
}

// noteTo returns a request for a new recipient with the given email addresses and phone numbers.
func noteTo(key string, addresses ...string) notifier.Request {
	req := newRequest("note", key)
	req.Recipient, req.To = key, map[notifier.Channel][]notifier.Address{}
	for _, a := range addresses {
		ch := notifier.ChannelSMS
		if strings.Contains(a, "@") {
			ch = notifier.ChannelEmail
		}
		req.To[ch] = append(req.To[ch], notifier.Address{Value: a})
	}
	return req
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
		runScenario(t, name, tc.policy, func(s *scenario) {
			for i, m := range tc.sends {
				s.wantEnd(s.send(noteTo(fmt.Sprint(i, ":", m.to), strings.Fields(m.to)...)), m.want)
			}
			other := noteTo("another tenant", strings.Fields(tc.sends[0].to)...)
			other.Tenant = "bank"
			if n, err := s.engine.Notification(s.t.Context(), "bank", s.send(other)); err != nil || describeStates(n) != tc.sends[0].want {
				s.t.Errorf("another tenant: got %+v, %v; want %s", n, err, tc.sends[0].want)
			}
		}, withSMS)
	}

	runScenario(t, "a wide denial refunds the narrow caps", smsAndEmail+"caps: [{name: a, scope: country, limit: 1, window: 1m}, {name: b, limit: 1, window: 1h}]", func(s *scenario) {
		s.send(noteTo("a", "+998901230000"))
		req := noteTo("b", "+998901230001")
		if d := s.waitEnded(s.send(req)); d.Cause != "country_cap" {
			s.t.Errorf("got the cause %q, want country_cap", d.Cause)
		}
		usage, err := s.engine.CapUsage(s.t.Context(), notifier.CapQuery{Tenant: "default"})
		if err != nil || len(usage) != 1 || usage[0].Country != "UZ" || *usage[0].Count != 1 {
			s.t.Errorf("got %+v, %v; want one send to UZ", usage, err)
		}
		time.Sleep(62 * time.Second)
		req.Key = "c"
		s.wantEnd(s.send(req), "sent")
	}, withSMS)
	runScenario(t, "copies are exempt from an address cap", smsAndEmail+"caps: [{name: a, scope: address, limit: 1, window: 1h}]", func(s *scenario) {
		for _, key := range []string{"ann", "bob"} {
			req := noteTo(key, key+"@example.com", "archive@example.com")
			req.To[notifier.ChannelEmail][1].Role = notifier.RoleBcc
			s.wantEnd(s.send(req), "sent, sent")
		}
	}, withSMS)
}

func TestCaps_UnitHeldByOwnNotification(t *testing.T) {
	t.Parallel()
	const policy = "order: %s\nexpires_after: 1h\nchannels: [{channel: apns}, {channel: email, account: main}]\ncaps: [{name: a, on: [apns, email], limit: 1, window: 1h, then: %s}]"
	for _, order := range []string{"send_first", "claim_first"} {
		for _, then := range []string{"suppress", "defer"} {
			runScenario(t, order+" "+then+" waits for a refund", fmt.Sprintf(policy, order, then), func(s *scenario) {
				s.scriptResponses(respondBadContent.after(3 * time.Second))
				id := s.send(noteRequest("a"))
				time.Sleep(10 * time.Second)
				if n, err := s.engine.Notification(s.t.Context(), "default", id); err != nil || n.Counts[notifier.StateSent] != 1 || n.Counts[notifier.StateRejected] != 1 {
					s.t.Errorf("got %+v, %v; want one rejected and one sent", n, err)
				}
			})
		}
		runScenario(t, order+" still enforces the limit", fmt.Sprintf(policy, order, "suppress"), func(s *scenario) {
			s.scriptResponses(respondOK.after(3 * time.Second))
			s.send(noteRequest("a"))
			s.wantEnd(s.send(noteRequest("b")), capped+", "+capped)
			time.Sleep(10 * time.Second)
			s.withLock(func() {
				if len(s.calls) != 1 {
					s.t.Errorf("got the calls %v, want one", s.calls)
				}
			})
		})
	}
}

// The redrives of a channel's addresses count once, also after the counts are rebuilt. A redrive of a redrive counts again.
func TestCaps_RedrivesCountOncePerChannel(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		n := startCapNode(t, l, sole, "order: send_first\nexpires_after: 1h\nunknown: stop\ncaps: [{name: a, limit: 3, window: 1h}]")
		n.provider.answer = scriptResults(lostReply, lostReply, lostReply, lostReply)
		req := newRequest("note", "a")
		req.To[notifier.ChannelAPNs] = []notifier.Address{{Value: "phone"}, {Value: "tablet"}, {Value: "watch"}}
		id := n.accept(req).ID
		for round := range 3 {
			n.awaitCounts(id, notifier.StateUnknown, 3*round+3)
			if round == 1 {
				n.restart()
				n.provider.answer = scriptResults(lostReply)
			}
			for i := range 3 {
				if _, _, err := n.redrive(notifier.DeliveryID{Notification: id, Ordinal: uint16(3*round + i)}); err != nil {
					t.Fatal(err)
				}
			}
		}
		n.awaitCounts(id, notifier.StateSuppressed, 3)
	})
}

// capNode is an engine with the type "note", whose cap counts are in memory and are rebuilt at each restart.
type capNode struct {
	*world
	restart func()
}

func startCapNode(t *testing.T, l checkedLedger, sole bool, policy string) *capNode {
	n := &capNode{world: &world{t: t, stop: func() {}}}
	start := func(sole bool) {
		n.stop()
		n.engine, n.provider, n.stop = startEngine(t, l, sole, withPolicy("note", policy+"\nchannels: [{channel: apns}]\ndata: {n: {required: true}}\n"))
	}
	start(sole)
	n.restart = func() { start(true) } // a sole owner loads the counts from the ledger
	t.Cleanup(func() { n.stop() })
	return n
}

func (n *capNode) awaitCounts(id notifier.ID, state notifier.State, want int) {
	n.t.Helper()
	waitUntil(n.t, fmt.Sprint(want, " deliveries are ", state), func() bool {
		got, err := n.engine.Notification(n.t.Context(), "default", id)
		return err == nil && got.Counts[state] == want
	})
}

// sendAndWait sends a notification, and waits until it is sent or paused.
func (n *capNode) sendAndWait(key string, paused bool) notifier.ID {
	n.t.Helper()
	id := n.accept(newRequest("note", key)).ID
	var got string
	waitUntil(n.t, key+" is sent or paused", func() bool {
		d, err := n.engine.Notification(n.t.Context(), "default", id)
		if err == nil {
			got = describeStates(d)
		}
		return got == "sent" || got == "pending paused"
	})
	if (got != "sent") != paused {
		n.t.Fatalf("%s is %s", key, got)
	}
	return id
}

func (n *capNode) onlyPause() notifier.Pause {
	n.t.Helper()
	all, err := n.engine.Pauses(n.t.Context())
	if err != nil || len(all) != 1 || all[0].Cause != notifier.PauseCap || all[0].Type != "note" || all[0].Tenant != "default" || all[0].FirstExpiry.IsZero() {
		n.t.Fatalf("got %+v, %v; want the pause of one cap", all, err)
	}
	return all[0]
}

const pausingCap = "order: claim_first\ncaps: [{name: runaway, scope: tenant, limit: 2, window: 1h, then: pause}]"

func TestCapPause_ResumeApprovesOnlyDueDeliveries(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		n := startCapNode(t, l, sole, pausingCap)
		n.sendAndWait("a", false)
		n.sendAndWait("b", false)
		held := []notifier.ID{n.sendAndWait("c", true), n.sendAndWait("d", true), n.sendAndWait("e", true)}
		n.awaitCounts(n.accept(newRequest("nudge", "another type")).ID, notifier.StateSent, 1)
		p := n.onlyPause()
		for range 2 {
			if _, err := n.engine.Resume(p.ID, "ann", "intended"); err != nil {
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
		if n.onlyPause(); n.provider.requestCount() != 1 {
			t.Errorf("the provider got %d requests after the restart, want 1", n.provider.requestCount())
		}
	})
}

func TestCapPause_CancelApprovesNothing(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		n, ctx := startCapNode(t, l, sole, pausingCap), t.Context()
		n.sendAndWait("a", false)
		n.sendAndWait("b", false)
		held, tomorrow := n.sendAndWait("c", true), newRequest("note", "tomorrow")
		tomorrow.SendAt = time.Now().Add(24 * time.Hour)
		scheduled, p, admin := n.accept(tomorrow).ID, n.onlyPause(), n.engine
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
		if _, err := n.engine.Resume(p.ID, "bob", "a stale page"); err != nil {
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
	resume := func(s *scenario) {
		if _, err := s.engine.Resume((&capNode{world: s.world}).onlyPause().ID, "ann", ""); err != nil {
			s.t.Fatal(err)
		}
	}
	// Two deliveries become due a minute after the resume, so one of them pauses the type again.
	for name, delay := range map[string]func(*notifier.Request){
		"scheduled deliveries are not approved":      func(r *notifier.Request) { r.SendAt = time.Now().Add(time.Minute) },
		"deliveries in quiet hours are not approved": func(r *notifier.Request) { r.TimeZone = "+01:00" },
	} {
		runScenario(t, name, policy+`quiet_hours: {from: "01:00", to: "01:01", zone: UTC}`, func(s *scenario) {
			s.send(noteRequest("a"))
			s.wantStates(s.send(noteRequest("b")), "pending paused")
			for _, key := range []string{"later", "later too"} {
				req := noteRequest(key)
				delay(&req)
				s.send(req)
			}
			resume(s)
			time.Sleep(70 * time.Second)
			(&capNode{world: s.world}).onlyPause()
			s.withLock(func() {
				if len(s.calls) != 3 || !slices.ContainsFunc(s.calls, func(c loggedCall) bool { return c.name == "b:shop" }) {
					s.t.Errorf("got the calls %v, want a, b and one later delivery", s.calls)
				}
			})
		})
	}
	runScenario(t, "the pause spares attempts under the limit", policy, func(s *scenario) {
		s.scriptResponses(respondOK.connectingFor(5 * time.Second))
		first := s.send(noteRequest("a"))
		s.wantStates(s.send(noteRequest("b")), "pending paused")
		s.wantEnd(first, "sent")
	})
	store := newStore()
	runScenario(t, "waits for Redis", policy+"redis_down: proceed", func(s *scenario) {
		store.away.Store(true)
		s.wantStates(s.send(noteRequest("a")), "pending redis_down")
	}, func(_ *testing.T, c *delivery.Config) { store.installInto(c, nil) })
}
