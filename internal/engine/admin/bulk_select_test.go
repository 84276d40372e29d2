package admin

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

var byOperator = notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann"}

// acceptEmailAndSMS stores a notification that expires in an hour. It has the given number of emails, and then one SMS,
// so the SMS's ordinal differs from its index in a search by channel.
func acceptEmailAndSMS(t *testing.T, f *enginetest.Fixture, key string, order notifier.Order, emails int) notifier.ID {
	t.Helper()
	in := ledger.Intent{Tenant: tenant, Key: key, Type: enginetest.Type, Order: order, ExpiresAt: time.Now().Add(time.Hour)}
	for i := range emails + 1 {
		d := notifier.Delivery{Lane: f.Lane, EffectKey: key + strconv.Itoa(i), Content: []byte("{}"), Terms: notifier.Terms{Lease: time.Minute}}
		if i < emails {
			d.Lane.Channel = notifier.ChannelEmail
		}
		in.Deliveries = append(in.Deliveries, d)
	}
	stored, err := f.Ledger.Accept(t.Context(), []ledger.Intent{in})
	enginetest.Must(t, err)
	return stored[0].ID
}

// loseSMS ends every due SMS with an unknown outcome.
func loseSMS(t *testing.T, f *enginetest.Fixture) {
	t.Helper()
	leased, err := f.Ledger.Lease(t.Context(), f.Lane, 10, enginetest.Owner)
	enginetest.Must(t, err)
	for i := range leased {
		end := ledger.Completion{LeaseID: leased[i].LeaseID(), State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost}
		_, err := f.Ledger.Complete(t.Context(), enginetest.Owner, []ledger.Completion{end})
		enginetest.Must(t, err)
	}
}

func selectSMS() notifier.Selection {
	return notifier.Selection{Tenant: tenant, Filter: notifier.Filter{Channel: notifier.ChannelSMS}}
}

func wantRedriven(t *testing.T, s *Service, sel notifier.Selection, r notifier.Redrive, want int) {
	t.Helper()
	got, err := s.ResolveAll(t.Context(), sel, notifier.Resolution{Force: true}, &r)
	if err != nil || got.Redriven != want {
		t.Errorf("got %+v, %v, want %d redriven", got, err, want)
	}
}

func TestResolveAll_RepeatedByChannel(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s := newService(f)
	acceptEmailAndSMS(t, f, "k", notifier.OrderClaimFirst, 1)
	for _, want := range []int{1, 0} {
		loseSMS(t, f)
		wantRedriven(t, s, selectSMS(), notifier.Redrive{By: "ann"}, want)
	}
}

func TestResolveAll_DryRunCountsOnlyPossibleRedrives(t *testing.T) {
	t.Parallel()
	for _, order := range []notifier.Order{notifier.OrderSendFirst, notifier.OrderClaimFirst} {
		t.Run(string(order), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := enginetest.New(t, sqlite.Open)
				s := newService(f)
				acceptEmailAndSMS(t, f, "kept", order, 1)
				cancelled := acceptEmailAndSMS(t, f, "cancelled", order, 1)
				loseSMS(t, f)
				_, err := s.Cancel(t.Context(), tenant, cancelled, byOperator)
				enginetest.Must(t, err)

				sel := selectSMS()
				sel.DryRun = true
				wantRedriven(t, s, sel, notifier.Redrive{}, 1)
				time.Sleep(time.Hour)
				wantRedriven(t, s, sel, notifier.Redrive{}, 0)
				wantRedriven(t, s, sel, notifier.Redrive{ExpiresAt: time.Now().Add(time.Hour)}, 1)
			})
		})
	}
}

func TestCancelAll_ByChannelAfterRedrives(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s := newService(f)
	id := notifier.DeliveryID{Notification: acceptEmailAndSMS(t, f, "k", notifier.OrderSendFirst, 2), Ordinal: 2}
	loseSMS(t, f)
	emails := notifier.Selection{Tenant: tenant, Filter: notifier.Filter{Channel: notifier.ChannelEmail}}
	_, err := s.CancelAll(t.Context(), emails, byOperator) // only the redrive will be waiting
	enginetest.Must(t, err)
	_, _, err = s.Redrive(t.Context(), tenant, notifier.Redrive{ID: id})
	enginetest.Must(t, err)
	if got, err := s.CancelAll(t.Context(), selectSMS(), byOperator); err != nil || got.Done != 1 {
		t.Errorf("got %+v, %v, want the redrive cancelled", got, err)
	}
}

// The SMS is stored as due, and shown as paused.
func TestCancelAll_MatchesStoredAndShownReason(t *testing.T) {
	t.Parallel()
	for reason, want := range map[notifier.Reason]int{notifier.ReasonPaused: 1, notifier.ReasonDue: 2} {
		f := enginetest.New(t, sqlite.Open)
		s := newService(f)
		acceptEmailAndSMS(t, f, "k", notifier.OrderSendFirst, 1)
		_, err := s.pauses.Pause(notifier.Pause{Channel: notifier.ChannelSMS})
		enginetest.Must(t, err)
		sel := selectAll()
		sel.Reason = reason
		if got, err := s.CancelAll(t.Context(), sel, byOperator); err != nil || got.Done != want {
			t.Errorf("%s: got %+v, %v, want %d cancelled", reason, got, err, want)
		}
	}
}

func TestCancelAll_LogsSelectedChannels(t *testing.T) {
	t.Parallel()
	for want, sel := range map[string]notifier.Selection{"channels=sms\n": selectSMS(), "channels=email,sms\n": selectAll()} {
		var log strings.Builder
		f := enginetest.New(t, sqlite.Open)
		f.Log = slog.New(slog.NewTextHandler(&log, nil))
		acceptEmailAndSMS(t, f, "a", notifier.OrderSendFirst, 1)
		acceptEmailAndSMS(t, f, "b", notifier.OrderSendFirst, 2)
		_, err := newService(f).CancelAll(t.Context(), sel, byOperator)
		if err != nil || strings.Count(log.String(), want) != 2 {
			t.Errorf("got error %v, want two records with %q in:\n%s", err, want, &log)
		}
	}
}

func TestCancelAll_LogsChannelsPerNotification(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		f := enginetest.New(t, sqlite.Open)
		f.Log = slog.New(slog.NewTextHandler(&log, nil))
		acceptEmailAndSMS(t, f, "both", notifier.OrderSendFirst, 1)
		time.Sleep(time.Second)
		acceptEmailAndSMS(t, f, "sms", notifier.OrderSendFirst, 0)
		_, err := newService(f).CancelAll(t.Context(), selectAll(), byOperator)
		if err != nil || strings.Count(log.String(), "channels=sms\n") != 1 {
			t.Errorf("got error %v, want one record with only sms in:\n%s", err, &log)
		}
	})
}

// A redrive from before the cutoff stays selected when the action is repeated.
func TestRedriveAll_RepeatedWithCutoff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		s := newService(f)
		acceptEmailAndSMS(t, f, "k", notifier.OrderSendFirst, 1)
		sel := selectSMS()
		sel.IncludeRedrivesBefore = time.Now().Add(time.Second)
		loseSMS(t, f)
		wantRedriven(t, s, selectSMS(), notifier.Redrive{}, 1)
		time.Sleep(time.Minute)
		loseSMS(t, f)
		wantRedriven(t, s, sel, notifier.Redrive{}, 1)
		loseSMS(t, f)
		got, err := s.RedriveAll(t.Context(), sel, notifier.Redrive{})
		if err != nil || got.Already != 2 || got.Skipped != 1 {
			t.Errorf("got %+v, %v, want 2 already redriven and 1 skipped", got, err)
		}
	})
}

func TestPredictRedrive_RestartBlocksEarlierHop(t *testing.T) {
	t.Parallel()
	n := &notifier.Notification{Order: notifier.OrderClaimFirst, Deliveries: []notifier.DeliveryState{
		{Hop: 1, State: notifier.StateDead},
		{Hop: 2, State: notifier.StateDead},
	}}
	r := &notifier.Redrive{Bulk: true}
	_, err := predictRedrive(n, 1, r, time.Now())
	enginetest.Must(t, err)
	if _, err := predictRedrive(n, 0, r, time.Now()); err == nil {
		t.Error("got no error, want a conflict with the restart at the second hop")
	}
}

// purgedTimelines is a ledger in which retention has deleted every notification.
type purgedTimelines struct{ store.Database }

func (purgedTimelines) Notifications(context.Context, string, []notifier.ID) (map[notifier.ID]*notifier.Notification, error) {
	return nil, nil
}

func TestRedriveAll_NotificationDeletedAfterSearch(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s := newService(f)
	acceptEmailAndSMS(t, f, "redriven", notifier.OrderSendFirst, 0)
	loseSMS(t, f)
	wantRedriven(t, s, selectSMS(), notifier.Redrive{}, 1)
	acceptEmailAndSMS(t, f, "other", notifier.OrderSendFirst, 0)
	loseSMS(t, f)

	f.Ledger.Database = purgedTimelines{f.Ledger.Database}
	got, err := s.RedriveAll(t.Context(), selectSMS(), notifier.Redrive{})
	if err != nil || got.Done != 1 || got.Skipped != 1 {
		t.Errorf("got %+v, %v, want the deleted redrive skipped and the other delivery redriven", got, err)
	}
}
