package fallback

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/stepback"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// fakeLedger records the calls that advance routes. It has no pauses.
type fakeLedger struct {
	store.Database
	// due is what RoutesToAdvance returns. A commit fails if it has a route for which broken is true.
	due    []notifier.ID
	broken func(notifier.ID) bool
	result route.Result
	// sentByOthers lists the accounts through which another node sends.
	sentByOthers []string

	working    []string
	batches    []int
	advanced   []notifier.ID
	reopened   bool
	lastCommit time.Time
}

func (l *fakeLedger) RoutesToAdvance(_ context.Context, working []string, limit int) ([]notifier.ID, error) {
	l.working = slices.Sorted(slices.Values(working))
	return l.due[:min(limit, len(l.due))], nil
}

func (l *fakeLedger) AdvanceRoutes(_ context.Context, ids []notifier.ID, o route.Options) (route.Result, error) {
	l.batches = append(l.batches, len(ids))
	if l.broken != nil && slices.ContainsFunc(ids, l.broken) {
		return route.Result{}, errors.New("lock timeout")
	}
	l.advanced = append(l.advanced, ids...)
	l.reopened = o.Reopen
	l.lastCommit = time.Now()
	return l.result, nil
}

func (l *fakeLedger) SentByOthers(context.Context, ledger.Owner, []string, time.Time, bool) (sent, withRedis map[string]time.Time, err error) {
	sent = map[string]time.Time{}
	for _, name := range l.sentByOthers {
		sent[name] = time.Now()
	}
	return sent, nil, nil
}

func (*fakeLedger) Pauses(context.Context) ([]notifier.Pause, error)    { return nil, nil }
func (*fakeLedger) Approvals(context.Context) ([]notifier.Pause, error) { return nil, nil }
func (*fakeLedger) RewindResumedAt(context.Context) (time.Time, error)  { return time.Time{}, nil }

// fixture is an Advancer on a single node. Its SMS account main has a backup, and solo has none.
type fixture struct {
	*Advancer
	t      *testing.T
	ledger *fakeLedger
}

// run runs a test in virtual time.
func run(t *testing.T, name string, test func(*fixture)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			accounts := map[account.Key]*account.Account{}
			for _, name := range []string{"main", "backup", "solo"} {
				accounts[account.KeyOf(lane(name))] = account.New(account.Config{MaxInFlight: 1})
			}
			log := slog.New(slog.DiscardHandler)
			f := &fixture{t: t, ledger: &fakeLedger{}}
			wrapped := store.New(f.ledger)
			f.Advancer = &Advancer{
				Router: f.ledger, Accounts: func() map[account.Key]*account.Account { return accounts },
				Stats: stats.New(wrapped, "node", true, log), Failures: &store.NewHealth(nil, true, log).Failures,
				Log: log, Before: func() {}, After: func() {}, Linger: time.Second,
			}
			f.Pauses = pause.New(wrapped, f.Accounts, nil, f.Stats.Pauses, log)
			if err := f.Pauses.Refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
			f.account("main").SetBackup("backup", f.account("backup"))
			test(f)
		})
	})
}

func lane(name string) notifier.Lane {
	return notifier.Lane{Channel: notifier.ChannelSMS, Account: name, Priority: notifier.PriorityBulk}
}

func (f *fixture) account(name string) *account.Account {
	return f.Accounts()[account.KeyOf(lane(name))]
}

func (f *fixture) throttle(name string) { f.account(name).Health.SuspendCalls(time.Minute, time.Now()) }

// stall makes a call of the account hang.
func (f *fixture) stall(name string) {
	f.account(name).Health.BeginCall(time.Now())
	time.Sleep(10 * time.Minute)
}

func (f *fixture) failOver() { f.account("main").Failover.Force(true) }

// addNodes adds other nodes that send through the given accounts. This node lacks the account "missing".
func (f *fixture) addNodes(sending ...string) {
	f.ledger.sentByOthers = sending
	f.Nodes = &stepback.Tracker{
		Ledger: f.ledger, Clock: &store.New(f.ledger).Clock, Accounts: f.Accounts, Log: f.Log, RedisDown: func() bool { return false },
		Missing: func() ([]account.Key, bool) { return []account.Key{account.KeyOf(lane("missing"))}, true },
	}
	for range 2 { // only a send after the first check counts
		time.Sleep(time.Second)
		if _, err := f.Nodes.Job().Run(f.t.Context()); err != nil {
			f.t.Fatal(err)
		}
	}
}

func TestIsFailing_Account(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, account      string
		prepare            func(*fixture)
		failing, undecided bool
	}{
		{"healthy", "solo", func(*fixture) {}, false, false},
		{"throttled", "solo", func(f *fixture) { f.throttle("solo") }, true, false},
		{"stalled", "solo", func(f *fixture) { f.stall("solo") }, true, false},
		{"not configured", "missing", func(*fixture) {}, true, false},
		{"throttled with a working backup", "main", func(f *fixture) { f.throttle("main") }, false, false},
		{"healthy with a throttled backup", "main", func(f *fixture) { f.throttle("backup") }, false, false},
		{"failed over to a working backup", "main", (*fixture).failOver, false, false},
		{"failed over to a throttled backup", "main", func(f *fixture) {
			f.failOver()
			f.throttle("backup")
		}, true, false},
		{"configured only on a node that sends", "missing", func(f *fixture) { f.addNodes("sms.missing") }, false, false},
		{"another node may yet send", "missing", func(f *fixture) { f.addNodes() }, true, true},
		{"no other node has sent in time", "missing", func(f *fixture) {
			f.addNodes()
			time.Sleep(account.EvidenceDelay)
		}, true, false},
		{"another node sends through the active backup", "main", func(f *fixture) {
			f.failOver()
			f.stall("backup")
			f.throttle("backup")
			f.addNodes("sms.backup")
		}, false, false},
		{"another node sends through the inactive backup", "main", func(f *fixture) {
			f.stall("main")
			f.stall("backup")
			f.addNodes("sms.backup")
		}, true, true},
	} {
		run(t, c.name, func(f *fixture) {
			c.prepare(f)
			failing, undecided := f.isFailing(lane(c.account)), f.isUndecided(lane(c.account))
			if failing != c.failing || undecided != c.undecided {
				f.t.Errorf("got failing: %t and undecided: %t, want %t and %t", failing, undecided, c.failing, c.undecided)
			}
		})
	}
}

func TestIsCovered_ByTheBackup(t *testing.T) {
	t.Parallel()
	healthy := func(*fixture) {}
	failedOverAnHourAgo := func(f *fixture) {
		f.failOver()
		f.checkAccounts()
		f.account("main").Failover.Force(false)
		time.Sleep(time.Hour)
		f.checkAccounts()
	}
	for _, c := range []struct {
		name, account string
		prepare       func(*fixture)
		age           time.Duration
		want          bool
	}{
		{"recent failure", "main", healthy, failoverDelay - 1, true},
		{"failure that led to no failover", "main", healthy, failoverDelay, false},
		{"failure before a failover", "main", failedOverAnHourAgo, time.Hour, true},
		{"failure after a failover ended", "main", failedOverAnHourAgo, time.Hour - 1, false},
		{"throttled backup", "main", func(f *fixture) { f.throttle("backup") }, 0, false},
		{"no backup", "solo", healthy, 0, false},
		{"not configured", "missing", healthy, 0, false},
	} {
		run(t, c.name, func(f *fixture) {
			c.prepare(f)
			if got := f.isCovered(lane(c.account), c.age); got != c.want {
				f.t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestAdvanceDue_Batches(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name              string
		due               int
		broken            func(notifier.ID) bool
		commits, advanced int
		more              bool
	}{
		{"nothing due", 0, nil, 0, 0, false},
		{"partial batch", batchSize - 1, nil, 1, batchSize - 1, false},
		{"full batch", batchSize + 1, nil, 1, batchSize, true},
		{"only route is broken", 1, func(notifier.ID) bool { return true }, 1, 0, false},
		{"two broken routes in a full batch", batchSize, func(id notifier.ID) bool { return id[0] < 2 }, 1 + batchSize, batchSize - 2, false},
		{"ledger unavailable", batchSize, func(notifier.ID) bool { return true }, 1 + maxSingleFailures, 0, false},
	} {
		run(t, c.name, func(f *fixture) {
			f.ledger.broken = c.broken
			for i := range c.due {
				f.ledger.due = append(f.ledger.due, notifier.ID{byte(i)})
			}
			more, err := f.AdvanceDue(f.t.Context())
			commits, advanced := len(f.ledger.batches), len(f.ledger.advanced)
			if err != nil || commits != c.commits || advanced != c.advanced || more != c.more {
				f.t.Errorf("got %d routes in %d commits, more: %t and %v; want %d in %d and %t", advanced, commits, more, err, c.advanced, c.commits, c.more)
			}
		})
	}
}

func TestCheckAccounts_ListsTheWorkingAccounts(t *testing.T) {
	t.Parallel()
	run(t, "one stalled, and one on another node", func(f *fixture) {
		f.stall("solo")
		f.addNodes("sms.missing")
		_, err := f.AdvanceDue(f.t.Context())
		if want := []string{"sms.backup", "sms.main", "sms.missing"}; err != nil || !slices.Equal(f.ledger.working, want) {
			f.t.Errorf("got %v and %v, want %v", f.ledger.working, err, want)
		}
	})
}

func TestAdvance_RequiresCurrentPauses(t *testing.T) {
	t.Parallel()
	for age, want := range map[time.Duration]bool{0: true, pause.MaxAge + 1: false} {
		run(t, age.String(), func(f *fixture) {
			time.Sleep(age)
			if got := f.Reopen(f.t.Context(), notifier.ID{1}); got != want || f.ledger.reopened != want {
				f.t.Errorf("got %t after the commits %v, want %t", got, f.ledger.batches, want)
			}
		})
	}
}

func TestAdvance_WakesTheNextHopsAccount(t *testing.T) {
	t.Parallel()
	run(t, "one configured and one missing", func(f *fixture) {
		f.ledger.result.Started = []notifier.Lane{lane("missing"), lane("solo")}
		f.Reopen(f.t.Context(), notifier.ID{1})
		for name, want := range map[string]bool{"solo": true, "main": false} {
			if got := len(f.account(name).Woken()) > 0; got != want {
				f.t.Errorf("%s: got woken: %t, want %t", name, got, want)
			}
		}
	})
}

func TestHopEnded_SharesCommits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		// queued routes end before the advancer runs. Then each of late ends after the advancer has become idle.
		queued, late int
		want         []int
		lingers      int
	}{
		{"light load", lingerThreshold - 1, 2, []int{lingerThreshold - 1, 1, 1}, 0},
		{"high load", lingerThreshold, 2, []int{lingerThreshold, 2}, 1},
		{"more than a batch", 2*batchSize + 1, 0, []int{batchSize, batchSize, 1}, 1},
	} {
		run(t, c.name, func(f *fixture) {
			advance, stop := f.Start(), make(chan struct{})
			for range c.queued {
				f.HopEnded(f.t.Context(), &notifier.Delivery{})
			}
			go func() {
				for range c.late {
					synctest.Wait()
					f.HopEnded(f.t.Context(), &notifier.Delivery{})
				}
				time.Sleep(time.Hour)
				close(stop)
			}()
			began := time.Now()
			advance(stop)
			if got := int(f.ledger.lastCommit.Sub(began) / f.Linger); got != c.lingers {
				f.t.Errorf("lingered %d times, want %d", got, c.lingers)
			}
			if !slices.Equal(f.ledger.batches, c.want) || f.ledger.reopened {
				f.t.Errorf("got the batches %v and reopened: %t, want %v", f.ledger.batches, f.ledger.reopened, c.want)
			}
		})
	}
	run(t, "stop with a full queue", func(f *fixture) {
		advance, stop := f.Start(), make(chan struct{})
		for range queueSize {
			f.HopEnded(f.t.Context(), &notifier.Delivery{})
		}
		close(stop)
		advance(stop)
		if got := len(f.ledger.advanced); got != queueSize {
			f.t.Errorf("got %d advanced routes, want %d", got, queueSize)
		}
	})
	run(t, "a redrive reopens its route at once", func(f *fixture) {
		f.HopEnded(f.t.Context(), &notifier.Delivery{RedriveOf: notifier.DeliveryID{Notification: notifier.ID{1}}})
		if !f.ledger.reopened {
			f.t.Error("the route was not reopened")
		}
	})
}
