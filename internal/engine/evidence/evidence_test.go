package evidence

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// fakeProvider returns a fixed lookup result and a fixed receipt.
type fakeProvider struct {
	channels.Channel
	found   channels.Found
	receipt notifier.Receipt
	lookups int
	// rejection is the error of Receipts.
	rejection error
}

func (p *fakeProvider) Lookup(context.Context, *notifier.Delivery, time.Time) (channels.Found, error) {
	p.lookups++
	return p.found, nil
}

func (p *fakeProvider) Receipts(string, http.Header, []byte) ([]notifier.Receipt, error) {
	return []notifier.Receipt{p.receipt}, p.rejection
}

func newLookups(f *enginetest.Fixture, p *fakeProvider) *Lookups {
	receipts := NewReceipts(f.Ledger, providerMap{account.KeyOf(f.Lane): p}.get, nil, stats.New(f.Ledger, enginetest.Owner, true, f.Log), nil, f.Log)
	return NewLookups(receipts, Schedule{}, enginetest.Owner)
}

func TestLookups_Schedule(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		found   channels.Found
		lookups int
		state   notifier.State
	}{
		{"found", channels.Found{Sent: true}, 1, notifier.StateSent},
		{"found undelivered", channels.Found{Sent: true, Failure: notifier.ReasonRefused}, 1, notifier.StateRejected},
		{"not found", channels.Found{}, 2, notifier.StateUnknown},
		{"provider lists late", channels.Found{AskAgain: time.Minute}, 3, notifier.StateUnknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, p := enginetest.New(t, sqlite.Open), &fakeProvider{found: tc.found}
			id := f.Unknown("k").ID
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute+time.Second)
			defer cancel()
			job.Run(ctx, func(job.Job, error) {}, newLookups(f, p).Job())
			if got := f.State(id).State; got != tc.state || p.lookups != tc.lookups {
				t.Errorf("%s: got %s after %d lookups, want %s after %d", tc.name, got, p.lookups, tc.state, tc.lookups)
			}
		})
	}
}

func TestBeforeRetry_WaitsOncePerUnknownOutcome(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	s, l := newLookups(f, &fakeProvider{found: channels.Found{AskAgain: time.Minute}}), f.Lease("k")
	var got []time.Duration
	for _, l.Maybe = range []int{1, 1, 2, 3, 3} {
		got = append(got, s.BeforeRetry(t.Context(), l, time.Minute).AskAgain)
	}
	if want := []time.Duration{time.Minute, 0, time.Minute, time.Minute, 0}; !slices.Equal(got, want) {
		t.Errorf("got delays %v, want %v", got, want)
	}
}

func TestReceive_Bounce(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	d := &f.Unknown("k").Delivery
	p := &fakeProvider{receipt: notifier.Receipt{Delivery: d.ID, State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, ProviderID: "SM1"}}
	suppressions, err := suppression.New(f.Ledger, f.Accounts, names.New(f.Ledger, f.Rules, f.Log), nil, f.Log)
	enginetest.Must(t, err)
	providers := providerMap{account.KeyOf(f.Lane): p, {Channel: f.Lane.Channel, Name: "other"}: p}
	s := NewReceipts(f.Ledger, providers.get, suppressions, stats.New(f.Ledger, enginetest.Owner, true, f.Log), nil, f.Log)

	if err := s.Receive(t.Context(), "sms.missing", "", nil, nil); store.ErrorCode(err) != notifier.CodeNotFound {
		t.Errorf("unknown account: got %v, want not_found", err)
	}
	enginetest.Must(t, s.Receive(t.Context(), "sms.other", "", nil, nil))
	if s.Exist(t.Context(), d) {
		t.Error("another account's receipt was stored")
	}
	for range 2 {
		enginetest.Must(t, s.Receive(t.Context(), "sms.main", "", nil, nil))
	}
	if got := f.State(d.ID); got.State != notifier.StateRejected || len(got.Receipts) != 1 || !s.Exist(t.Context(), d) {
		t.Errorf("got %s with %d receipts, want rejected with 1", got.State, len(got.Receipts))
	}
	if f.Lease("next").Suppressed == "" {
		t.Error("the address is not suppressed")
	}
}

// Receipts without a message ID look alike, but each account's applies only to its own copy.
func TestReceive_CopiesOfTwoAccounts(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	l, backup := f.Lease("k"), enginetest.Owner.Via("backup")
	_, err := f.Ledger.Return(t.Context(), enginetest.Owner, []ledger.Return{{LeaseID: l.LeaseID(), Reason: notifier.ReasonBackoff, Try: true, Maybe: true, Record: true}})
	enginetest.Must(t, err)
	retry, err := f.Ledger.Lease(t.Context(), f.Lane, 1, backup)
	enginetest.Must(t, err)
	_, err = f.Ledger.Complete(t.Context(), backup, []ledger.Completion{{LeaseID: retry[0].LeaseID(), State: notifier.StateSent, Called: true,
		Attempt: ledger.Attempt{StartedAt: time.Now(), Outcome: notifier.OutcomeSent}}})
	enginetest.Must(t, err)
	p := &fakeProvider{}
	providers := providerMap{account.KeyOf(f.Lane): p, {Channel: f.Lane.Channel, Name: "backup"}: p}
	suppressions, err := suppression.New(f.Ledger, f.Accounts, names.New(f.Ledger, f.Rules, f.Log), nil, f.Log)
	enginetest.Must(t, err)
	s := NewReceipts(f.Ledger, providers.get, suppressions, stats.New(f.Ledger, enginetest.Owner, true, f.Log), nil, f.Log)
	for _, step := range []struct {
		account        string
		reported, want notifier.State
	}{
		{"sms.main", notifier.StateRejected, notifier.StateSent},
		{"sms.main", notifier.StateDelivered, notifier.StateSent}, // another part of the failed copy
		{"sms.backup", notifier.StateDelivered, notifier.StateDelivered},
		{"sms.backup", notifier.StateRejected, notifier.StateRejected},
	} {
		p.receipt = notifier.Receipt{Delivery: l.ID, State: step.reported}
		enginetest.Must(t, s.Receive(t.Context(), step.account, "", nil, nil))
		if got := f.State(l.ID).State; got != step.want {
			t.Errorf("%+v: got %s", step, got)
		}
	}
}

func TestReceive_LogsARejectedCallbackOnce(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	p := &fakeProvider{rejection: &notifier.Error{Code: notifier.CodeInvalid, Field: "status"}}
	s := NewReceipts(nil, providerMap{{Channel: notifier.ChannelSMS, Name: "main"}: p}.get, nil, nil, nil, slog.New(slog.NewTextHandler(&log, nil)))
	for range 3 {
		if err := s.Receive(t.Context(), "sms.main", "", nil, nil); store.ErrorCode(err) != notifier.CodeInvalid {
			t.Errorf("got %v, want invalid", err)
		}
	}
	if strings.Count(log.String(), `msg="receipt rejected" channel=sms account=main code=invalid field=status`) != 1 {
		t.Errorf("want one warning, got:\n%s", &log)
	}
}

func TestIsAbout(t *testing.T) {
	t.Parallel()
	const address = "ann@bücher.example"
	for reported, want := range map[string]bool{
		"": true, "Ann@xn--bcher-kva.example": true, addressDigest("ANN@bücher.example"): true,
		"archive@example.org": false, addressDigest("archive@example.org"): false,
	} {
		if got := matchesAddress(&notifier.Receipt{Address: reported}, address); got != want {
			t.Errorf("%q: got %t, want %t", reported, got, want)
		}
	}
}

type providerMap map[account.Key]channels.Channel

func (m providerMap) get() map[account.Key]channels.Channel { return m }
