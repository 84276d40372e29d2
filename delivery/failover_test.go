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
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/policy"
)

func TestFailover_OutageAndRecovery(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"claim_first", "send_first"} {
		reg := prometheus.NewRegistry()
		deliverytest.RunPair(t, order, func(p *deliverytest.ProviderPair) {
			wantMetric := func(name string, want float64) {
				p.T.Helper()
				if got, _ := deliverytest.ReadMetric(p.T, reg, name, "backup"); got != want {
					p.T.Errorf("%s of the backup is %v, want %v", name, got, want)
				}
			}
			p.Main.Set(deliverytest.Unreachable)
			first := p.Submit(deliverytest.PairMessage(order, "a"))
			p.Submit(deliverytest.PairMessage(order, "b"))
			p.WantLog("a:main a:backup b:backup")
			p.WantTimeline(first, "sent: not_sent@main sent@backup")
			wantMetric("notifier_attempts_total", 2)
			wantMetric("notifier_account_failed_over", 1)

			p.Sleep(deliverytest.PairProbe)
			p.Submit(deliverytest.PairMessage(order, "probe"))
			p.Main.Set(deliverytest.Working)
			p.Submit(deliverytest.PairMessage(order, "c"))
			p.WantLog("probe:main probe:backup c:backup")

			p.Sleep(deliverytest.PairProbe)
			p.Submit(deliverytest.PairMessage(order, "probe2"))
			p.Submit(deliverytest.PairMessage(order, "d"))
			p.WantLog("probe2:main d:main")
			wantMetric("notifier_account_failed_over", 0)
		}, deliverytest.WithRegistry(reg))
	}
}

func TestFailover_Rules(t *testing.T) {
	t.Parallel()
	deliverytest.RunPair(t, "an unknown claim_first outcome does not move", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.LosingReply)
		id := p.Submit(deliverytest.PairMessage("claim_first", "a"))
		p.Sleep(10 * time.Minute)
		p.WantLog("a:main")
		p.WantTimeline(id, "unknown reply_lost: unknown@main")
	})
	deliverytest.RunPair(t, "a rejection is final", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Rejecting)
		p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Submit(deliverytest.PairMessage("send_first", "b"))
		p.WantLog("a:main b:main")
	})
	deliverytest.RunPair(t, "probes do not use up a delivery's unknown outcomes", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Erroring)
		id := p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Sleep(5 * time.Minute) // the retry is due after the probe
		p.WantTimeline(id, "sent: unknown@main sent@backup")
	})
	deliverytest.RunPair(t, "the lookup before a borrowed retry queries the primary", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.LosingReply)
		id := p.Submit(deliverytest.PairMessage("send_first_lookup", "a"))
		p.Sleep(5 * time.Minute)
		p.WantLog("a:main")
		p.WantTimeline(id, "sent: unknown@main sent@main")
	})
	deliverytest.RunPair(t, "short suspensions add up to a stall", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Throttling(7 * time.Second))
		id := p.Submit(deliverytest.PairMessage("claim_first", "a"))
		p.Sleep(23 * time.Second)
		p.WantLog("a:main a:main a:main a:main")
		p.Sleep(3 * time.Second)
		p.WantLog("a:backup")
		p.Main.Set(deliverytest.Working)
		p.Sleep(deliverytest.PairProbe)
		p.Submit(deliverytest.PairMessage("claim_first", "b"))
		p.Main.Set(deliverytest.Throttling(7 * time.Second))
		p.Submit(deliverytest.PairMessage("claim_first", "c"))
		p.WantLog("b:main c:main")
		if got := p.Timeline(id); !strings.HasPrefix(got, "sent:") {
			p.T.Errorf("got %q, want it sent", got)
		}
	})
	deliverytest.RunPair(t, "a long Retry-After does not hold the delivery", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Throttling(30 * time.Minute))
		p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Sleep(31 * time.Second)
		p.WantLog("a:main a:backup")
	})
	deliverytest.RunPair(t, "force makes no probes and can be lifted", func(p *deliverytest.ProviderPair) {
		p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Sleep(2 * deliverytest.PairProbe)
		p.Submit(deliverytest.PairMessage("claim_first", "b"))
		if !slices.ContainsFunc(p.Engine.AccountViews(), func(v alarm.AccountView) bool { return v.Name == "main" && v.FailedOverTo == "backup" && v.Forced }) {
			p.T.Errorf("got %+v, want a forced failover", p.Engine.AccountViews())
		}
		p.Engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.Submit(deliverytest.PairMessage("send_first", "c"))
		p.WantLog("a:backup b:backup c:main")
	}, deliverytest.Forced)
	deliverytest.RunPair(t, "a failed backup probes with borrowed deliveries", func(p *deliverytest.ProviderPair) {
		p.Backup.Set(deliverytest.Unreachable)
		id := p.Submit(deliverytest.PairMessage("claim_first", "a"))
		p.WantTimeline(id, "pending breaker: not_sent@backup")
		p.Backup.Set(deliverytest.Working)
		p.Sleep(deliverytest.PairProbe)
		p.WantTimeline(id, "sent: not_sent@backup sent@backup")
	}, deliverytest.Forced, deliverytest.WithEmailAccount("backup", func(a *delivery.Account) { a.Breaker.After = 1 }))
	deliverytest.RunPair(t, "a throttled backup does not hold the delivery", func(p *deliverytest.ProviderPair) {
		p.Backup.Set(deliverytest.Throttling(30 * time.Minute))
		p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.Sleep(time.Second)
		p.WantLog("a:backup a:main")
	}, deliverytest.Forced)
}

func TestFailover_FaultyBackup(t *testing.T) {
	t.Parallel()
	// failOver opens the primary's breaker with another message, and then repairs the primary.
	failOver := func(p *deliverytest.ProviderPair, backup deliverytest.Behavior) {
		p.Main.Set(deliverytest.Unreachable)
		p.Submit(deliverytest.PairMessage("claim_first", "first"))
		p.WantLog("first:main first:backup")
		p.Main.Set(deliverytest.Working)
		p.Backup.Set(backup)
	}
	deliverytest.RunPair(t, "a rejected send_first message waits for the primary", func(p *deliverytest.ProviderPair) {
		failOver(p, deliverytest.Rejecting)
		p.Main.Set(deliverytest.Unreachable)
		id := p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Backup.Set(deliverytest.Working)
		p.Sleep(2*deliverytest.PairProbe + 10*time.Second)
		p.WantLog("a:backup a:main a:main")
		p.Main.Set(deliverytest.Rejecting)
		p.Sleep(2 * deliverytest.PairProbe)
		p.WantTimeline(id, "rejected bad_content: rejected@backup not_sent@main not_sent@main rejected@main")
	})
	deliverytest.RunPair(t, "a rejection uses no attempt", func(p *deliverytest.ProviderPair) {
		failOver(p, deliverytest.Rejecting)
		id := p.Submit(deliverytest.PairMessage("once", "a"))
		p.Sleep(2 * deliverytest.PairProbe)
		p.WantTimeline(id, "sent: rejected@backup sent@main")
	}, deliverytest.WithPolicy("once", "order: send_first\nexpires_after: 1h\nretry: {max_attempts: 1}\ndata: {n: {required: true}}\nchannels: [{channel: email}]\n"))
	invalid := deliverytest.Behavior{Result: deliverytest.NewResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)}
	for typ, final := range map[string]deliverytest.Behavior{"claim_first": deliverytest.Rejecting, "send_first": invalid} {
		deliverytest.RunPair(t, "a final rejection under "+typ, func(p *deliverytest.ProviderPair) {
			failOver(p, final)
			p.Submit(deliverytest.PairMessage(typ, "a"))
			p.Sleep(2 * deliverytest.PairProbe)
			p.WantLog("a:backup")
		})
	}
	deliverytest.RunPair(t, "the primary gets the last unknown outcome", func(p *deliverytest.ProviderPair) {
		failOver(p, deliverytest.Erroring)
		id := p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Sleep(5 * time.Minute)
		p.WantTimeline(id, "sent: unknown@backup sent@main")
	})
	refusing := deliverytest.Behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true}}
	deliverytest.RunPair(t, "the backup retries once it has sent another message", func(p *deliverytest.ProviderPair) {
		failOver(p, refusing)
		p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Backup.Set(deliverytest.Working)
		p.Sleep(30 * time.Second)
		p.WantLog("a:backup")
		p.Submit(deliverytest.PairMessage("send_first", "b"))
		p.Sleep(15 * time.Second)
		p.WantLog("b:backup a:backup")
	})
	deliverytest.RunPair(t, "the backup retries once the probe has failed", func(p *deliverytest.ProviderPair) {
		failOver(p, refusing)
		p.Main.Set(deliverytest.Unreachable)
		p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Backup.Set(deliverytest.Working)
		p.Sleep(deliverytest.PairProbe + time.Second)
		p.WantLog("a:backup a:main a:backup")
	})
}

func TestFailover_SpacesProbesThatCanLoseMessages(t *testing.T) {
	t.Parallel()
	deliverytest.RunPair(t, "until the breaker closes", func(p *deliverytest.ProviderPair) {
		accounts := func(typ string, n int) (used string) {
			for range n {
				p.Sleep(deliverytest.OutageProbe)
				before := len(p.Requests())
				p.Submit(deliverytest.PairMessage(typ, deliverytest.NumberedKey(before)))
				used += p.Requests()[before].Account[:1]
			}
			return used
		}
		want := func(typ, pattern string) {
			p.T.Helper()
			if got := accounts(typ, len(pattern)); got != pattern {
				p.T.Errorf("%s: got the accounts %s, want %s", typ, got, pattern)
			}
		}
		p.Main.Set(deliverytest.Erroring)
		want("claim_first", "mmbbmbbbbmb")
		p.Main.Set(deliverytest.Working)
		want("claim_first", "b")
		want("send_first", "m")
		p.Main.Set(deliverytest.Erroring)
		want("claim_first", "mmbbm")
	}, deliverytest.WithEmailAccount("main", func(a *delivery.Account) { a.Breaker.Probe = deliverytest.OutageProbe }))
}

func TestFailover_SharesTheBackup(t *testing.T) {
	t.Parallel()
	slowBackup := deliverytest.WithEmailAccount("backup", func(a *delivery.Account) { a.MaxPerSecond = 1 })
	deliverytest.RunPair(t, "with its own deliveries", func(p *deliverytest.ProviderPair) {
		for i := range 20 {
			p.Accept(deliverytest.PairMessage("send_first", deliverytest.NumberedKey(i)))
			p.Accept(deliverytest.PairMessage("direct", "own"+deliverytest.NumberedKey(i)))
		}
		p.Sleep(10 * time.Second)
		all := p.Requests()
		own := len(slices.DeleteFunc(p.Requests(), func(r deliverytest.PairRequest) bool { return !strings.HasPrefix(r.Key, "own") }))
		if len(all) > 11 || own < 4 || len(all)-own < 4 {
			p.T.Errorf("got %v, want about five requests for each account", all)
		}
	}, deliverytest.Forced, slowBackup)
	deliverytest.RunPair(t, "with deliveries that it cannot send", func(p *deliverytest.ProviderPair) {
		for i := range 20 {
			p.Accept(deliverytest.PairMessage("keyed", deliverytest.NumberedKey(i)))
		}
		p.Submit(deliverytest.PairMessage("send_first", "a"))
		p.Sleep(2 * time.Second)
		p.WantLog("a:backup")
	}, deliverytest.Forced, slowBackup)
	deliverytest.RunPair(t, "with a bulk route, whose timer stays stopped", func(p *deliverytest.ProviderPair) {
		var last notifier.ID
		for i := range 10 {
			last = p.Accept(deliverytest.PairMessage("bulk_route", deliverytest.NumberedKey(i))).ID
		}
		p.Sleep(15 * time.Second)
		p.WantTimeline(last, "sent: sent@backup")
		if got := p.Requests(); len(got) != 11 { // one request failed on the primary
			p.T.Errorf("got %v, want no SMS", got)
		}
	}, slowBackup, func(c *delivery.Config, _ map[string]string) {
		c.Accounts[notifier.ChannelEmail]["main"].Channel.(*deliverytest.PairProvider).Set(deliverytest.Unreachable)
	}, deliverytest.WithEmailAccount("main", func(a *delivery.Account) { a.MaxInFlight = 1 }))
}

// Each of these deliveries waits for the primary, and is sent when it returns.
func TestFailover_NeverBorrowed(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		typ    string
		change func(*deliverytest.ProviderPair, *notifier.Request)
	}{
		"resend_keyed":                  {"keyed", func(*deliverytest.ProviderPair, *notifier.Request) {}},
		"the address names its account": {"text", func(_ *deliverytest.ProviderPair, r *notifier.Request) { r.To[notifier.ChannelSMS][0].Account = "main" }},
		"the backup rejects the address": {"send_first", func(_ *deliverytest.ProviderPair, r *notifier.Request) {
			r.To[notifier.ChannelEmail][0].Role = notifier.RoleTo
		}},
		"the backup rejects the content": {"files", func(_ *deliverytest.ProviderPair, r *notifier.Request) {
			r.Attachments = []notifier.Attachment{{Filename: "a.txt", ContentType: "text/plain", Content: []byte("large")}}
		}},
		"STOP to another type": {"text", func(p *deliverytest.ProviderPair, r *notifier.Request) {
			stop := notifier.Suppression{Tenant: "default", Address: r.To[notifier.ChannelSMS][0], Channel: notifier.ChannelSMS, Type: "other", Cause: notifier.CauseStop}
			if _, err := p.Ledger.Suppress(p.T.Context(), stop); err != nil {
				p.T.Fatal(err)
			}
		}},
		"STOP by the recipient to another type": {"text", func(p *deliverytest.ProviderPair, r *notifier.Request) {
			if _, err := p.Ledger.Suppress(p.T.Context(), notifier.Suppression{Tenant: "default", Recipient: r.Recipient, Type: "other", Cause: notifier.CauseStop}); err != nil {
				p.T.Fatal(err)
			}
		}},
		"the backup is paused": {"send_first", func(p *deliverytest.ProviderPair, _ *notifier.Request) { p.Pause(notifier.Pause{Account: "backup"}) }},
		"the backup is paused for the type": {"send_first", func(p *deliverytest.ProviderPair, _ *notifier.Request) {
			p.Pause(notifier.Pause{Account: "backup", Type: "send_first"})
		}},
	} {
		deliverytest.RunPair(t, name, func(p *deliverytest.ProviderPair) {
			force := func(on bool) {
				p.Engine.ForceFailover(notifier.ChannelEmail, "main", on)
				p.Engine.ForceFailover(notifier.ChannelSMS, "main", on)
			}
			force(true)
			req := deliverytest.PairMessage(tc.typ, "a")
			tc.change(p, &req)
			id := p.Submit(req)
			p.Sleep(2 * time.Minute)
			p.WantLog("")
			force(false)
			p.Sleep(time.Minute)
			p.WantTimeline(id, "sent: sent@main")
		})
	}
	deliverytest.RunPair(t, "a keyed resend is the probe", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.LosingReply)
		id := p.Submit(deliverytest.PairMessage("keyed", "a"))
		p.Main.Set(deliverytest.Working)
		p.Sleep(5 * time.Minute)
		p.WantTimeline(id, "sent: unknown@main sent@main")
	})
	for _, pause := range []notifier.Pause{{Account: "main"}, {Account: "main", Type: "send_first"}} {
		deliverytest.RunPair(t, "the primary is paused "+pause.Type, func(p *deliverytest.ProviderPair) {
			p.Pause(pause)
			id := p.Submit(deliverytest.PairMessage("send_first", "a"))
			p.Sleep(time.Minute)
			p.WantTimeline(id, "pending paused:")
		}, deliverytest.Forced)
	}
}

// Deliveries that wait for the primary are leased once by the backup, and take turns as probes.
func TestFailover_ParksTiedDeliveries(t *testing.T) {
	t.Parallel()
	const count = 30
	leases := func(p *deliverytest.ProviderPair, ids []notifier.ID) (sum int64) {
		for _, id := range ids {
			sum += p.WaitEnded(id).Attempts[0].Fence
		}
		return sum
	}
	acceptAll := func(p *deliverytest.ProviderPair, typ string) (ids []notifier.ID) {
		for i := range count {
			ids = append(ids, p.Accept(deliverytest.PairMessage(typ, deliverytest.NumberedKey(i))).ID)
		}
		return ids
	}
	deliverytest.RunPair(t, "until force is lifted", func(p *deliverytest.ProviderPair) {
		ids := acceptAll(p, "keyed")
		p.Sleep(10 * time.Minute)
		p.Engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.Sleep(2 * time.Second)
		if got := len(p.Requests()); got != count || leases(p, ids) != 2*count {
			p.T.Errorf("got %d requests after %d leases, want %d after two leases each", got, leases(p, ids), count)
		}
	}, deliverytest.Forced)
	deliverytest.RunPair(t, "until a pause of the backup ends", func(p *deliverytest.ProviderPair) {
		pause := p.Pause(notifier.Pause{Account: "backup", Type: "send_first"})
		ids := acceptAll(p, "send_first")
		p.Sleep(10 * time.Minute)
		if _, err := p.Engine.Resume(pause.ID, "ann", ""); err != nil {
			p.T.Fatal(err)
		}
		p.Sleep(3 * time.Second)
		if got := len(p.Requests()); got != count || leases(p, ids) != 2*count {
			p.T.Errorf("got %d requests after %d leases, want %d after two leases each", got, leases(p, ids), count)
		}
	}, deliverytest.Forced)
	deliverytest.RunPair(t, "until one of them is a successful probe", func(p *deliverytest.ProviderPair) {
		p.Main.Set(deliverytest.Unreachable)
		p.Submit(deliverytest.PairMessage("send_first", "first"))
		p.WantLog("first:main first:backup")
		acceptAll(p, "keyed")
		p.Sleep(4*deliverytest.PairProbe + 10*time.Second)
		if got := p.Requests(); len(got) != 4 || len(slices.Compact(got)) != 4 {
			p.T.Errorf("got %v, want four probes with different deliveries", got)
		}
		p.Main.Set(deliverytest.Working)
		p.Sleep(deliverytest.PairProbe)
		if got := len(p.Requests()); got != 4+count {
			p.T.Errorf("got %d requests, want %d", got, 4+count)
		}
	})
	deliverytest.RunPair(t, "until a restart without the backup", func(p *deliverytest.ProviderPair) {
		acceptAll(p, "keyed")
		p.Sleep(time.Second)
		p.Stop()
		p.World = deliverytest.OpenWorld(p.T, p.Path, p.Install,
			deliverytest.WithEmailAccount("main", func(a *delivery.Account) { a.Failover = channels.FailoverConfig{} }),
			func(_ *delivery.Config, policies map[string]string) { clear(policies) })
		p.Sleep(2 * time.Second)
		if got := len(p.Requests()); got != count {
			p.T.Errorf("got %d requests, want %d", got, count)
		}
	}, deliverytest.Forced)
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
	deliverytest.RunPair(t, "borrowed", func(p *deliverytest.ProviderPair) {
		p.Backup.Set(deliverytest.Throttling(time.Hour))
		id := p.Submit(deliverytest.PairMessage("claim_first", "a"))
		p.Engine.ForceFailover(notifier.ChannelEmail, "main", false)
		p.Sleep(time.Second)
		p.WantTimeline(id, "sent: not_sent@backup sent@main")
	}, deliverytest.Forced, func(c *delivery.Config, _ map[string]string) { c.Claims = &stuckClaims{Claims: c.Claims} })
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
type slowBackupLeases struct{ *deliverytest.FaultyLedger }

func (l slowBackupLeases) Lease(ctx context.Context, lane notifier.Lane, limit int, owner ledger.Owner) ([]ledger.Leased, error) {
	leased, err := l.FaultyLedger.Lease(ctx, lane, limit, owner)
	if _, backup := owner.Split(); backup != "" {
		time.Sleep(100 * time.Millisecond)
	}
	return leased, err
}

// A delivery that the backup has leased after the end of a failover is neither parked nor sent by the backup.
func TestFailover_EndsDuringALease(t *testing.T) {
	t.Parallel()
	slowLeases := func(c *delivery.Config, _ map[string]string) {
		c.Ledger = enginestore.NewHandle(slowBackupLeases{c.Ledger.Database().(*deliverytest.FaultyLedger)})
	}
	for _, typ := range []string{"keyed", "send_first"} {
		deliverytest.RunPair(t, typ, func(p *deliverytest.ProviderPair) {
			p.Accept(deliverytest.PairMessage(typ, "a"))
			p.Sleep(50 * time.Millisecond)
			p.Engine.ForceFailover(notifier.ChannelEmail, "main", false)
			p.Sleep(60 * time.Millisecond)
			p.WantLog("a:main")
		}, deliverytest.Forced, slowLeases)
	}
}
