package suppression

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/names"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

func newManager(t *testing.T, f *enginetest.Fixture, secret string) *Manager {
	t.Helper()
	m, err := New(f.Ledger, f.Accounts, names.New(f.Ledger, f.Rules, f.Log), []byte(secret), f.Log)
	enginetest.Must(t, err)
	return m
}

func TestSuppressAndUnsuppress(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	m := newManager(t, f, "")
	s := notifier.Suppression{Tenant: enginetest.Tenant}
	if _, err := m.Suppress(s); store.ErrorCode(err) != notifier.CodeInvalid {
		t.Errorf("without an address: got %v, want invalid", err)
	}
	s.Address.Value = enginetest.Address
	added, err := m.Suppress(s)
	enginetest.Must(t, err)
	if got := f.Lease("during").Suppressed; got != added.ID || added.Cause != notifier.CauseOperator {
		t.Errorf("got suppression %q with cause %s, want %q by an operator", got, added.Cause, added.ID)
	}
	_, err = m.Unsuppress(enginetest.Tenant, added.ID, "ann", "added by mistake")
	enginetest.Must(t, err)
	if got := f.Lease("after").Suppressed; got != "" {
		t.Errorf("still suppressed by %s", got)
	}
}

func TestSuppress_EmailAddressWithoutAt(t *testing.T) {
	t.Parallel()
	m := newManager(t, enginetest.New(t, sqlite.Open), "")
	s := notifier.Suppression{Tenant: enginetest.Tenant, Address: notifier.Address{Value: "zedexample.com"}}
	if _, err := m.Suppress(s); store.ErrorCode(err) != notifier.CodeInvalid || !strings.Contains(err.Error(), "no @") {
		t.Errorf("got %v, want an error that names the missing @", err)
	}
	s.Channel = notifier.ChannelFCM
	if _, err := m.Suppress(s); err != nil {
		t.Errorf("with a channel: %v", err)
	}
}

func TestForResult(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	m, l, now := newManager(t, f, ""), f.Lease("k"), time.Now()
	l.Address.RegisteredAt = now.Add(-time.Minute)
	const invalid = notifier.OutcomeInvalidAddress
	for _, tc := range []struct {
		name  string
		res   channels.Result
		cause notifier.SuppressionCause
		typ   string
	}{
		{"rejected", channels.Result{Outcome: notifier.OutcomeRejected}, "", ""},
		{"invalid", channels.Result{Outcome: invalid}, notifier.CauseInvalidAddress, ""},
		{"registered again", channels.Result{Outcome: invalid, InvalidSince: now.Add(-time.Hour)}, "", ""},
		{"opt-out", channels.Result{Outcome: invalid, Cause: notifier.CauseStop}, notifier.CauseStop, enginetest.Type},
	} {
		var got notifier.Suppression
		if s := m.ForResult(l, &tc.res, now); s != nil {
			got = *s
		}
		if got.Cause != tc.cause || got.Type != tc.typ {
			t.Errorf("%s: got cause %q for type %q, want %q for %q", tc.name, got.Cause, got.Type, tc.cause, tc.typ)
		}
	}
}

// Links in emails that were already sent must keep working, so the token format is fixed.
func TestLink(t *testing.T) {
	t.Parallel()
	const base, token = "https://notify.example.com/u/", "VycHCgXXSwHJqboxwlpG_D4GHpXzYkcYynWCRFDnz5TyhlahKJGKgJ3GTuQfr3V1JssxX5VGNHNNOzloG9dnUWakqcmcAeY"
	f := enginetest.New(t, sqlite.Open)
	m := newManager(t, f, "secret")
	d := &notifier.Delivery{Tenant: "shop", Type: "news", Address: notifier.Address{Value: "ann@example.com"}, Terms: notifier.Terms{Unsubscribe: base}}
	if got := m.Link(d); got != base+token {
		t.Errorf("got %s, want %s", got, base+token)
	}
	s, err := m.Unsubscribe(token, "one click")
	enginetest.Must(t, err)
	if s.Tenant != d.Tenant || s.Type != d.Type || s.Address.Value != d.Address.Value || s.Cause != notifier.CauseUnsubscribe {
		t.Errorf("got %+v, want an unsubscribe for the delivery's address and type", s)
	}
	for secret, bad := range map[string]string{"secret": token[4:], "another secret": token, "": token} {
		if _, err := newManager(t, f, secret).Unsubscription(bad); store.ErrorCode(err) != notifier.CodeNotFound {
			t.Errorf("secret %q, token %s: got %v, want not_found", secret, bad, err)
		}
	}
}

// switchingLedger fails unsubscribes until a time.
type switchingLedger struct {
	*sqlite.Ledger
	until time.Time
}

func (l switchingLedger) Unsubscribe(ctx context.Context, s notifier.Suppression, id notifier.DeliveryID) (notifier.Suppression, error) {
	if time.Now().Before(l.until) {
		return s, errors.New("no server is writable")
	}
	return l.Ledger.Unsubscribe(ctx, s, id)
}

func TestUnsubscribe_WaitsForTheLedger(t *testing.T) {
	t.Parallel()
	for outage, want := range map[time.Duration]notifier.Code{9 * time.Second: "", time.Minute: notifier.CodeLedgerUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			f := enginetest.New(t, sqlite.Open)
			f.Ledger = store.New(switchingLedger{f.Ledger.Database.(*sqlite.Ledger), time.Now().Add(outage)})
			m := newManager(t, f, "secret")
			token := m.links.encrypt(&notifier.Delivery{Tenant: "shop", Type: "news", Address: notifier.Address{Value: "ann@example.com"}})
			if s, err := m.Unsubscribe(token, "one click"); store.ErrorCode(err) != want || err == nil && s.ID == "" {
				t.Errorf("an outage of %s: got %+v, %v; want the code %q", outage, s, err, want)
			}
		})
	}
}

func TestUnsubscribe_LogsTheDelivery(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	var log strings.Builder
	f.Log = slog.New(slog.NewTextHandler(&log, nil))
	m := newManager(t, f, "secret")
	d := &f.Lease("k").Delivery
	token := m.links.encrypt(d)
	_, err := m.Unsubscribe(token, "one click")
	enginetest.Must(t, err)
	for text, want := range map[string]bool{" delivery=" + d.ID.String(): true, token: false, d.Address.Value: false} {
		if got := strings.Contains(log.String(), text); got != want {
			t.Errorf("the log contains %q: got %t, want %t\n%s", text, got, want, &log)
		}
	}
}
