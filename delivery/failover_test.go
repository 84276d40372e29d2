package delivery_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/policy"
)

func TestFailover_OutageAndRecovery(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		reg := prometheus.NewRegistry()
		runPair(t, order, func(p *providerPair) {
			wantMetric := func(name string, want float64) {
				p.t.Helper()
				if got, _ := readMetric(p.t, reg, name, "backup"); got != want {
					p.t.Errorf("%s of the backup is %v, want %v", name, got, want)
				}
			}
			p.main.set(unreachable)
			first := p.send(pairMessage(order, "a"))
			p.send(pairMessage(order, "b"))
			p.wantLog("a:main a:backup b:backup")
			p.wantTimeline(first, "sent: not_sent@main sent@backup")
			wantMetric("notifier_attempts_total", 2)
			wantMetric("notifier_account_failed_over", 1)

			p.sleep(pairProbe)
			p.send(pairMessage(order, "probe"))
			p.main.set(working)
			p.send(pairMessage(order, "c"))
			p.wantLog("probe:main probe:backup c:backup")

			p.sleep(pairProbe)
			p.send(pairMessage(order, "probe2"))
			p.send(pairMessage(order, "d"))
			p.wantLog("probe2:main d:main")
			wantMetric("notifier_account_failed_over", 0)
		}, withRegistry(reg))
	}
}

func TestFailover_Rules(t *testing.T) {
	t.Parallel()
	runPair(t, "an unknown claim_first outcome does not move", func(p *providerPair) {
		p.main.set(losingReply)
		id := p.send(pairMessage("claim_first", "a"))
		p.sleep(10 * time.Minute)
		p.wantLog("a:main")
		p.wantTimeline(id, "unknown reply_lost: unknown@main")
	})
	runPair(t, "a rejection is final", func(p *providerPair) {
		p.main.set(rejecting)
		p.send(pairMessage("send_first", "a"))
		p.send(pairMessage("send_first", "b"))
		p.wantLog("a:main b:main")
	})
	runPair(t, "probes do not use up a delivery's unknown outcomes", func(p *providerPair) {
		p.main.set(erroring)
		id := p.send(pairMessage("send_first", "a"))
		p.sleep(5 * time.Minute) // the retry is due after the probe
		p.wantTimeline(id, "sent: unknown@main sent@backup")
	})
	runPair(t, "the lookup before a borrowed retry queries the primary", func(p *providerPair) {
		p.main.set(losingReply)
		id := p.send(pairMessage("send_first_lookup", "a"))
		p.sleep(5 * time.Minute)
		p.wantLog("a:main")
		p.wantTimeline(id, "sent: unknown@main sent@main")
	})
	runPair(t, "short suspensions add up to a stall", func(p *providerPair) {
		p.main.set(throttling(7 * time.Second))
		id := p.send(pairMessage("claim_first", "a"))
		p.sleep(23 * time.Second)
		p.wantLog("a:main a:main a:main a:main")
		p.sleep(3 * time.Second)
		p.wantLog("a:backup")
		p.main.set(working)
		p.sleep(pairProbe)
		p.send(pairMessage("claim_first", "b"))
		p.main.set(throttling(7 * time.Second))
		p.send(pairMessage("claim_first", "c"))
		p.wantLog("b:main c:main")
		if got := p.timeline(id); !strings.HasPrefix(got, "sent:") {
			p.t.Errorf("got %q, want it sent", got)
		}
	})
	runPair(t, "a long Retry-After does not hold the delivery", func(p *providerPair) {
		p.main.set(throttling(30 * time.Minute))
		p.send(pairMessage("send_first", "a"))
		p.sleep(31 * time.Second)
		p.wantLog("a:main a:backup")
	})
	runPair(t, "force makes no probes and can be lifted", func(p *providerPair) {
		p.send(pairMessage("send_first", "a"))
		p.sleep(2 * pairProbe)
		p.send(pairMessage("claim_first", "b"))
		if !slices.ContainsFunc(p.engine.AccountViews(), func(v alarm.AccountView) bool { return v.Name == "main" && v.FailedOverTo == "backup" && v.Forced }) {
			p.t.Errorf("got %+v, want a forced failover", p.engine.AccountViews())
		}
		p.engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.send(pairMessage("send_first", "c"))
		p.wantLog("a:backup b:backup c:main")
	}, forced)
	runPair(t, "a failed backup probes with borrowed deliveries", func(p *providerPair) {
		p.backup.set(unreachable)
		id := p.send(pairMessage("claim_first", "a"))
		p.wantTimeline(id, "pending breaker: not_sent@backup")
		p.backup.set(working)
		p.sleep(pairProbe)
		p.wantTimeline(id, "sent: not_sent@backup sent@backup")
	}, forced, withEmailAccount("backup", func(a *delivery.Account) { a.Breaker.After = 1 }))
	runPair(t, "a throttled backup does not hold the delivery", func(p *providerPair) {
		p.backup.set(throttling(30 * time.Minute))
		p.send(pairMessage("send_first", "a"))
		p.engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.sleep(time.Second)
		p.wantLog("a:backup a:main")
	}, forced)
}

func TestFailover_FaultyBackup(t *testing.T) {
	t.Parallel()
	// failOver opens the primary's breaker with another message, and then repairs the primary.
	failOver := func(p *providerPair, backup behavior) {
		p.main.set(unreachable)
		p.send(pairMessage("claim_first", "first"))
		p.wantLog("first:main first:backup")
		p.main.set(working)
		p.backup.set(backup)
	}
	runPair(t, "a rejected send_first message waits for the primary", func(p *providerPair) {
		failOver(p, rejecting)
		p.main.set(unreachable)
		id := p.send(pairMessage("send_first", "a"))
		p.backup.set(working)
		p.sleep(2*pairProbe + 10*time.Second)
		p.wantLog("a:backup a:main a:main")
		p.main.set(rejecting)
		p.sleep(2 * pairProbe)
		p.wantTimeline(id, "rejected bad_content: rejected@backup not_sent@main not_sent@main rejected@main")
	})
	runPair(t, "a rejection uses no attempt", func(p *providerPair) {
		failOver(p, rejecting)
		id := p.send(pairMessage("once", "a"))
		p.sleep(2 * pairProbe)
		p.wantTimeline(id, "sent: rejected@backup sent@main")
	}, withPolicy("once", "order: send_first\nexpires_after: 1h\nretry: {max_attempts: 1}\ndata: {n: {required: true}}\nchannels: [{channel: email}]\n"))
	invalid := behavior{Result: newResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)}
	for typ, final := range map[string]behavior{"claim_first": rejecting, "send_first": invalid} {
		runPair(t, "a final rejection under "+typ, func(p *providerPair) {
			failOver(p, final)
			p.send(pairMessage(typ, "a"))
			p.sleep(2 * pairProbe)
			p.wantLog("a:backup")
		})
	}
	runPair(t, "the primary gets the last unknown outcome", func(p *providerPair) {
		failOver(p, erroring)
		id := p.send(pairMessage("send_first", "a"))
		p.sleep(5 * time.Minute)
		p.wantTimeline(id, "sent: unknown@backup sent@main")
	})
	refusing := behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true}}
	runPair(t, "the backup retries once it has sent another message", func(p *providerPair) {
		failOver(p, refusing)
		p.send(pairMessage("send_first", "a"))
		p.backup.set(working)
		p.sleep(30 * time.Second)
		p.wantLog("a:backup")
		p.send(pairMessage("send_first", "b"))
		p.sleep(15 * time.Second)
		p.wantLog("b:backup a:backup")
	})
	runPair(t, "the backup retries once the probe has failed", func(p *providerPair) {
		failOver(p, refusing)
		p.main.set(unreachable)
		p.send(pairMessage("send_first", "a"))
		p.backup.set(working)
		p.sleep(pairProbe + time.Second)
		p.wantLog("a:backup a:main a:backup")
	})
}

func TestFailover_SpacesProbesThatCanLoseMessages(t *testing.T) {
	t.Parallel()
	runPair(t, "until the breaker closes", func(p *providerPair) {
		accounts := func(typ string, n int) (used string) {
			for range n {
				p.sleep(outageProbe)
				before := len(p.requests())
				p.send(pairMessage(typ, numberedKey(before)))
				used += p.requests()[before].account[:1]
			}
			return used
		}
		want := func(typ, pattern string) {
			p.t.Helper()
			if got := accounts(typ, len(pattern)); got != pattern {
				p.t.Errorf("%s: got the accounts %s, want %s", typ, got, pattern)
			}
		}
		p.main.set(erroring)
		want("claim_first", "mmbbmbbbbmb")
		p.main.set(working)
		want("claim_first", "b")
		want("send_first", "m")
		p.main.set(erroring)
		want("claim_first", "mmbbm")
	}, withEmailAccount("main", func(a *delivery.Account) { a.Breaker.Probe = outageProbe }))
}

func TestFailover_SharesTheBackup(t *testing.T) {
	t.Parallel()
	slowBackup := withEmailAccount("backup", func(a *delivery.Account) { a.MaxPerSecond = 1 })
	runPair(t, "with its own deliveries", func(p *providerPair) {
		for i := range 20 {
			p.accept(pairMessage("send_first", numberedKey(i)))
			p.accept(pairMessage("direct", "own"+numberedKey(i)))
		}
		p.sleep(10 * time.Second)
		all := p.requests()
		own := len(slices.DeleteFunc(p.requests(), func(r pairRequest) bool { return !strings.HasPrefix(r.key, "own") }))
		if len(all) > 11 || own < 4 || len(all)-own < 4 {
			p.t.Errorf("got %v, want about five requests for each account", all)
		}
	}, forced, slowBackup)
	runPair(t, "with deliveries that it cannot send", func(p *providerPair) {
		for i := range 20 {
			p.accept(pairMessage("keyed", numberedKey(i)))
		}
		p.send(pairMessage("send_first", "a"))
		p.sleep(2 * time.Second)
		p.wantLog("a:backup")
	}, forced, slowBackup)
	runPair(t, "with a bulk route, whose timer stays stopped", func(p *providerPair) {
		var last notifier.ID
		for i := range 10 {
			last = p.accept(pairMessage("bulk_route", numberedKey(i))).ID
		}
		p.sleep(15 * time.Second)
		p.wantTimeline(last, "sent: sent@backup")
		if got := p.requests(); len(got) != 11 { // one request failed on the primary
			p.t.Errorf("got %v, want no SMS", got)
		}
	}, slowBackup, func(c *delivery.Config, _ map[string]string) {
		c.Accounts[notifier.ChannelEmail]["main"].Channel.(*pairProvider).set(unreachable)
	}, withEmailAccount("main", func(a *delivery.Account) { a.MaxInFlight = 1 }))
}

// Each of these deliveries waits for the primary, and is sent when it returns.
func TestFailover_NeverBorrowed(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		typ    string
		change func(*providerPair, *notifier.Request)
	}{
		"resend_keyed":                   {"keyed", func(*providerPair, *notifier.Request) {}},
		"the address names its account":  {"text", func(_ *providerPair, r *notifier.Request) { r.To[notifier.ChannelSMS][0].Account = "main" }},
		"the backup rejects the address": {"send_first", func(_ *providerPair, r *notifier.Request) { r.To[notifier.ChannelEmail][0].Role = notifier.RoleTo }},
		"the backup rejects the content": {"files", func(_ *providerPair, r *notifier.Request) {
			r.Attachments = []notifier.Attachment{{Filename: "a.txt", ContentType: "text/plain", Content: []byte("large")}}
		}},
		"STOP to another type": {"text", func(p *providerPair, r *notifier.Request) {
			stop := notifier.Suppression{Tenant: "default", Address: r.To[notifier.ChannelSMS][0], Channel: notifier.ChannelSMS, Type: "other", Cause: notifier.CauseStop}
			if _, err := p.ledger.Suppress(p.t.Context(), stop); err != nil {
				p.t.Fatal(err)
			}
		}},
		"STOP by the recipient to another type": {"text", func(p *providerPair, r *notifier.Request) {
			if _, err := p.ledger.Suppress(p.t.Context(), notifier.Suppression{Tenant: "default", Recipient: r.Recipient, Type: "other", Cause: notifier.CauseStop}); err != nil {
				p.t.Fatal(err)
			}
		}},
		"the backup is paused": {"send_first", func(p *providerPair, _ *notifier.Request) { p.pause(notifier.Pause{Account: "backup"}) }},
		"the backup is paused for the type": {"send_first", func(p *providerPair, _ *notifier.Request) {
			p.pause(notifier.Pause{Account: "backup", Type: "send_first"})
		}},
	} {
		runPair(t, name, func(p *providerPair) {
			force := func(on bool) {
				p.engine.ForceFailover(notifier.ChannelEmail, "main", on)
				p.engine.ForceFailover(notifier.ChannelSMS, "main", on)
			}
			force(true)
			req := pairMessage(tc.typ, "a")
			tc.change(p, &req)
			id := p.send(req)
			p.sleep(2 * time.Minute)
			p.wantLog("")
			force(false)
			p.sleep(time.Minute)
			p.wantTimeline(id, "sent: sent@main")
		})
	}
	runPair(t, "a keyed resend is the probe", func(p *providerPair) {
		p.main.set(losingReply)
		id := p.send(pairMessage("keyed", "a"))
		p.main.set(working)
		p.sleep(5 * time.Minute)
		p.wantTimeline(id, "sent: unknown@main sent@main")
	})
	for _, pause := range []notifier.Pause{{Account: "main"}, {Account: "main", Type: "send_first"}} {
		runPair(t, "the primary is paused "+pause.Type, func(p *providerPair) {
			p.pause(pause)
			id := p.send(pairMessage("send_first", "a"))
			p.sleep(time.Minute)
			p.wantTimeline(id, "pending paused:")
		}, forced)
	}
}

// Deliveries that wait for the primary are leased once by the backup, and take turns as probes.
func TestFailover_ParksTiedDeliveries(t *testing.T) {
	t.Parallel()
	const count = 30
	leases := func(p *providerPair, ids []notifier.ID) (sum int64) {
		for _, id := range ids {
			sum += p.waitEnded(id).Attempts[0].Fence
		}
		return sum
	}
	acceptAll := func(p *providerPair, typ string) (ids []notifier.ID) {
		for i := range count {
			ids = append(ids, p.accept(pairMessage(typ, numberedKey(i))).ID)
		}
		return ids
	}
	runPair(t, "until force is lifted", func(p *providerPair) {
		ids := acceptAll(p, "keyed")
		p.sleep(10 * time.Minute)
		p.engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.sleep(2 * time.Second)
		if got := len(p.requests()); got != count || leases(p, ids) != 2*count {
			p.t.Errorf("got %d requests after %d leases, want %d after two leases each", got, leases(p, ids), count)
		}
	}, forced)
	runPair(t, "until a pause of the backup ends", func(p *providerPair) {
		pause := p.pause(notifier.Pause{Account: "backup", Type: "send_first"})
		ids := acceptAll(p, "send_first")
		p.sleep(10 * time.Minute)
		if _, err := p.engine.Resume(pause.ID, "ann", ""); err != nil {
			p.t.Fatal(err)
		}
		p.sleep(3 * time.Second)
		if got := len(p.requests()); got != count || leases(p, ids) != 2*count {
			p.t.Errorf("got %d requests after %d leases, want %d after two leases each", got, leases(p, ids), count)
		}
	}, forced)
	runPair(t, "until one of them is a successful probe", func(p *providerPair) {
		p.main.set(unreachable)
		p.send(pairMessage("send_first", "first"))
		p.wantLog("first:main first:backup")
		acceptAll(p, "keyed")
		p.sleep(4*pairProbe + 10*time.Second)
		if got := p.requests(); len(got) != 4 || len(slices.Compact(got)) != 4 {
			p.t.Errorf("got %v, want four probes with different deliveries", got)
		}
		p.main.set(working)
		p.sleep(pairProbe)
		if got := len(p.requests()); got != 4+count {
			p.t.Errorf("got %d requests, want %d", got, 4+count)
		}
	})
	runPair(t, "until a restart without the backup", func(p *providerPair) {
		acceptAll(p, "keyed")
		p.sleep(time.Second)
		p.stop()
		p.world = openWorld(p.t, p.path, p.install, withEmailAccount("main", func(a *delivery.Account) { a.Failover = channels.FailoverConfig{} }),
			func(_ *delivery.Config, policies map[string]string) { clear(policies) })
		p.sleep(2 * time.Second)
		if got := len(p.requests()); got != count {
			p.t.Errorf("got %d requests, want %d", got, count)
		}
	}, forced)
}

// stuckClaims ignores the first release, like a node that dies before it.
type stuckClaims struct {
	delivery.Claims
	ignored atomic.Bool
}

func (c *stuckClaims) Release(ctx context.Context, claim claims.Claim) error {
	if !c.ignored.Swap(true) {
		return nil
	}
	return c.Claims.Release(ctx, claim)
}

func TestFailover_ReleasesTheClaimOfAnUnsentAttempt(t *testing.T) {
	t.Parallel()
	runPair(t, "borrowed", func(p *providerPair) {
		p.backup.set(throttling(time.Hour))
		id := p.send(pairMessage("claim_first", "a"))
		p.engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.sleep(time.Second)
		p.wantTimeline(id, "sent: not_sent@backup sent@main")
	}, forced, func(c *delivery.Config, _ map[string]string) { c.Claims = &stuckClaims{Claims: c.Claims} })
}

func TestNew_RejectsInvalidBackup(t *testing.T) {
	t.Parallel()
	var main delivery.Account
	main.Failover.To = "missing"
	_, err := delivery.New(delivery.Config{Policies: new(policy.Set), Accounts: map[notifier.Channel]map[string]delivery.Account{notifier.ChannelSMS: {"main": main, "backup": {}}}})
	if err == nil || !strings.Contains(err.Error(), `account sms.main: unknown sms account "missing"; allowed: backup`) {
		t.Errorf("got %v, want an error that lists the accounts", err)
	}
}

// slowBackupLeases delays the lease queries of a backup.
type slowBackupLeases struct{ *faultyLedger }

func (l slowBackupLeases) Lease(ctx context.Context, lane notifier.Lane, limit int, owner ledger.Owner) ([]ledger.Leased, error) {
	leased, err := l.faultyLedger.Lease(ctx, lane, limit, owner)
	if _, backup := owner.Split(); backup != "" {
		time.Sleep(100 * time.Millisecond)
	}
	return leased, err
}

// A delivery that the backup has leased after the end of a failover is neither parked nor sent by the backup.
func TestFailover_EndsDuringALease(t *testing.T) {
	t.Parallel()
	slowLeases := func(c *delivery.Config, _ map[string]string) {
		c.Ledger = enginestore.NewHandle(slowBackupLeases{c.Ledger.Database().(*faultyLedger)})
	}
	for _, typ := range []string{"keyed", "send_first"} {
		runPair(t, typ, func(p *providerPair) {
			p.accept(pairMessage(typ, "a"))
			p.sleep(50 * time.Millisecond)
			p.engine.ForceFailover(notifier.ChannelEmail, "main", false)
			p.sleep(60 * time.Millisecond)
			p.wantLog("a:main")
		}, forced, slowLeases)
	}
}
