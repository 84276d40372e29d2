package postgres_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// sampledLedger is a ledger with a fake clock, as the node "self" sees it while it cannot send through apns.quiet.
type sampledLedger struct {
	*postgres.Ledger
	t   *testing.T
	now time.Time
}

func newSampledLedger(t *testing.T, url string) *sampledLedger {
	s := &sampledLedger{t: t, now: time.Now()}
	s.Ledger = openTestLedger(t, url, postgres.WithClock(func() time.Time { return s.now }))
	return s
}

func (s *sampledLedger) enqueue(account string, n int, change func(i int, in *ledger.Intent)) {
	s.t.Helper()
	s.now = s.now.Add(10 * time.Millisecond)
	intents := newIntents(fmt.Sprint(account, s.now.UnixNano()), n, notifier.OrderSendFirst)
	for i := range intents {
		intents[i].ExpiresAt = s.now.Add(72 * time.Hour)
		intents[i].Deliveries[0].Lane = laneOfAccount(account)
		intents[i].Deliveries[0].Terms.RedisDown = notifier.RedisDownProceed
		if change != nil {
			change(i, &intents[i])
		}
	}
	if _, err := s.Accept(s.t.Context(), intents); err != nil {
		s.t.Fatal(err)
	}
}

// finish ends the next n deliveries of an account with the given call.
func (s *sampledLedger) finish(account string, n int, owner ledger.Owner, call ledger.Attempt) {
	s.t.Helper()
	leased, err := s.Lease(s.t.Context(), laneOfAccount(account), n, owner)
	if err != nil || len(leased) != n {
		s.t.Fatalf("leased %d deliveries, %v; want %d", len(leased), err, n)
	}
	var ends []ledger.Completion
	for _, l := range leased {
		ends = append(ends, ledger.Completion{LeaseID: l.LeaseID(), State: notifier.State(call.Outcome.String()), Called: true, Attempt: call})
	}
	if _, err := s.Complete(s.t.Context(), owner, ends); err != nil {
		s.t.Fatal(err)
	}
}

func (s *sampledLedger) sentCall(age time.Duration) ledger.Attempt {
	return ledger.Attempt{Outcome: notifier.OutcomeSent, StartedAt: s.now.Add(-age)}
}

// wantSample checks the accounts in a sample, apart from apns.busy.
func (s *sampledLedger) wantSample(wantSent, wantWithRedis string) {
	s.t.Helper()
	sent, withRedis, err := s.SentByOthers(s.t.Context(), "self", []string{"apns.quiet"}, s.now.Add(-30*time.Second), true)
	delete(sent, "apns.busy")
	names := func(m map[string]time.Time) string { return strings.Join(slices.Sorted(maps.Keys(m)), " ") }
	if err != nil || names(sent) != wantSent || names(withRedis) != wantWithRedis {
		s.t.Errorf("got %q, with Redis %q, %v; want %q and %q", names(sent), names(withRedis), err, wantSent, wantWithRedis)
	}
}

func TestSentByOthers_CountsOnlyEvidence(t *testing.T) {
	t.Parallel()
	s := newSampledLedger(t, nodeRoleURL(t, privateDatabase(t)))
	s.enqueue("quiet", 7, nil)
	s.finish("quiet", 1, "self", s.sentCall(0))
	s.finish("quiet", 1, "self@backup", s.sentCall(0))
	s.finish("quiet", 1, "other", s.sentCall(time.Minute))
	s.finish("quiet", 1, "other", s.sentCall(-time.Hour)) // the clock has been set back since
	s.finish("quiet", 1, "other", ledger.Attempt{Outcome: notifier.OutcomeUnknown, StartedAt: s.now})
	s.wantSample("", "")

	s.finish("quiet", 1, "other@backup", s.sentCall(0))
	s.wantSample("apns.backup", "")
	s.finish("quiet", 1, "other", s.sentCall(0))
	s.wantSample("apns.backup apns.quiet", "")

	s.enqueue("quiet", 1, func(_ int, in *ledger.Intent) { in.Deliveries[0].Terms.RedisDown = notifier.RedisDownWait })
	s.finish("quiet", 1, "other", s.sentCall(0))
	s.wantSample("apns.backup apns.quiet", "apns.quiet")
}

// One send is found although a busy account's outcomes fill the sample of the newest ones.
func TestSentByOthers_FindsOneSend(t *testing.T) {
	t.Parallel()
	for name, queue := range map[string]func(*sampledLedger){
		"a single message": func(s *sampledLedger) { s.enqueue("quiet", 1, nil) },
		"a campaign that was scheduled two days ago": func(s *sampledLedger) {
			due := s.now.Add(48 * time.Hour)
			s.enqueue("quiet", 100, func(_ int, in *ledger.Intent) { in.SendAt = due })
			s.now = due
		},
		"the backlogs of many tenants": func(s *sampledLedger) {
			s.enqueue("quiet", 300, func(i int, in *ledger.Intent) { in.Tenant = fmt.Sprint("t", i%100) })
			s.now = s.now.Add(time.Hour)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSampledLedger(t, pooledDatabase(t))
			queue(s)
			s.wantSample("", "")
			s.finish("quiet", 1, "other", s.sentCall(0))
			s.enqueue("busy", 1600, nil)
			s.finish("busy", 1600, "other", s.sentCall(0))
			s.wantSample("apns.quiet", "")
		})
	}
}

func TestSentByOthers_LocksOnlyTheDaysThatItReads(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	execSQL(t, url, `SELECT make_partitions('2020-01-01', '2020-01-01')`)
	s := newSampledLedger(t, url)
	s.enqueue("quiet", 2, nil)
	s.finish("quiet", 1, "other", s.sentCall(0))
	tx, err := connectDirectly(t, url).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(context.Background())
	if _, err := tx.Exec(t.Context(), `LOCK outcome_20200101, delivery_20200101`); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second sample also reads the front of the queue
		s.wantSample("apns.quiet", "")
	}
}
