package evidence

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// markReloaded makes every ticket one that another process has sent.
func (w *pollTest) markReloaded() {
	for _, t := range w.polls.account(account.KeyOf(w.Lane)).tickets.list {
		t.reloaded = true
	}
}

func TestReload_ShareOfDeadTokens(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		validPerDead int
		suspended    bool
	}{
		"a tenth": {9, false},
		"a fifth": {4, false},
		"half":    {1, true},
	} {
		t.Run(name, func(t *testing.T) {
			testPolls(t, func(t *testing.T, w *pollTest) {
				for range 15 {
					w.succeed(tc.validPerDead)
					w.fail(1, notifier.ReasonInvalidAddress)
				}
				w.markReloaded()
				w.mustRun()
				if got := w.Accounts()[account.KeyOf(w.Lane)].Rejections.SuppressionSuspended(); got != tc.suspended {
					t.Errorf("got suspended suppression: %t, want %t", got, tc.suspended)
				}
			})
		})
	}
}

func TestReload_MissingReceiptsRaiseNoAlarm(t *testing.T) {
	testPolls(t, func(t *testing.T, w *pollTest) {
		w.awaitUnready(5)
		w.markReloaded()
		w.wantOverdueFor(20*time.Minute, false)
		if err := w.runAfter(maxTicketAge); err != nil || w.log.Len() > 0 {
			t.Errorf("got the error %v and the log %q, want neither", err, &w.log)
		}
	})
}

func TestReload_LeavesRoomForOwnTickets(t *testing.T) {
	t.Parallel()
	var q tickets
	for range maxTickets {
		q.addReloaded(&ticket{reloaded: true})
	}
	if len(q.list) != maxTickets/2 {
		t.Errorf("got %d reloaded tickets, want %d", len(q.list), maxTickets/2)
	}
	for range maxTickets {
		q.add(&ticket{})
	}
	if q.overflowed > 0 {
		t.Errorf("got %d tickets reported as lost, want none", q.overflowed)
	}
}

// storeSent stores a message that another process has sent.
func (w *pollTest) storeSent(ticket string) notifier.DeliveryID {
	l := w.Lease(ticket)
	_, err := w.Ledger.Complete(w.t.Context(), enginetest.Owner, []ledger.Completion{{LeaseID: l.LeaseID(), State: notifier.StateSent, Called: true,
		Attempt: ledger.Attempt{StartedAt: time.Now(), Outcome: notifier.OutcomeSent, ProviderID: ticket}}})
	enginetest.Must(w.t, err)
	return l.ID
}

func TestReload_AddsEachTicketOnce(t *testing.T) {
	testPolls(t, func(t *testing.T, w *pollTest) {
		reload := w.polls.ReloadJob("successor", false)
		for _, ticket := range []string{"a", "b", "c"} {
			w.storeSent(ticket)
			w.provider.ready[ticket] = notifier.Receipt{ProviderID: ticket, State: notifier.StateSent}
			time.Sleep(reloadInterval)
			_, err := reload.RunOnce(t.Context())
			enginetest.Must(t, err)
			w.mustRun()
		}
		if got := fmt.Sprint(w.provider.batches); got != "[1 1 1]" {
			t.Errorf("got the batches %s, want [1 1 1]", got)
		}
	})
}

// The process that stored a failure may have stopped before it started the retry.
func TestReload_StoredFailure(t *testing.T) {
	testPolls(t, func(t *testing.T, w *pollTest) {
		r := notifier.Receipt{Channel: w.Lane.Channel, Account: w.Lane.Account, Delivery: w.storeSent("a"),
			State: notifier.StateRejected, Reason: notifier.ReasonBadCredentials, ProviderID: "a"}
		enginetest.Must(t, w.polls.receipts.saveReport(t.Context(), &r, false))
		advances := 0
		w.polls.receipts.Advance = func(context.Context, notifier.ID) bool {
			advances++
			return true
		}
		_, err := w.polls.ReloadJob("successor", true).RunOnce(t.Context())
		enginetest.Must(t, err)
		w.mustRun()
		if advances != 1 || len(w.provider.batches) > 0 {
			t.Errorf("got %d advances and the polls %v, want one advance and no poll", advances, w.provider.batches)
		}
	})
}
