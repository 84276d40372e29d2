package service_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/ledgertest"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// storeOldSecret returns a SQLite ledger with a cancelled login code of the given age, which has not been erased yet.
func storeOldSecret(t *testing.T, age time.Duration) (path string, id notifier.DeliveryID) {
	path = filepath.Join(t.TempDir(), "ledger.db")
	accepted := time.Now().Add(-age)
	l, err := sqlite.Open(t.Context(), path, sqlite.WithClock(func() time.Time { return accepted }))
	noError(t, err)
	stored, err := l.Accept(t.Context(), []ledger.Intent{{
		Tenant: "default", Key: "k", Type: "code", Recipient: "u_1", Order: notifier.OrderSendFirst, ExpiresAt: accepted.Add(time.Hour), KeepFor: day,
		Deliveries: []notifier.Delivery{{
			Lane:    notifier.Lane{Channel: notifier.ChannelSMS, Account: "main", Priority: notifier.PriorityNormal},
			Address: notifier.Address{Value: "+14155550123"}, EffectKey: "k", Content: []byte(`{"text":"481516"}`),
			Terms: notifier.Terms{Lease: time.Minute, Secret: true, ShortLived: true},
		}},
	}})
	noError(t, err)
	id.Notification = stored[0].ID
	_, err = l.CancelMany(t.Context(), "default", []notifier.DeliveryID{id}, notifier.Cancellation{Reason: notifier.ReasonCaller})
	noError(t, err)
	noError(t, l.Close())
	return path, id
}

func defaultMoveSettings(t *testing.T) *config.Settings {
	c := &config.Settings{File: new(config.File), RecordsKept: postgres.DefaultRetention}
	c.Ledger = servertest.SharedPostgres(t).Database(t)
	return c
}

func TestMoveLedger_OldRecordsRequireARetentionPeriod(t *testing.T) {
	t.Parallel()
	path, _ := storeOldSecret(t, 91*day)
	c := defaultMoveSettings(t)
	move := func() (bool, error) { return service.MoveLedger(t.Context(), c, path, false, func(string, int64) {}) }
	if _, err := move(); err == nil || !strings.Contains(err.Error(), "set retention.records") {
		t.Fatalf("got %v, want an error that names the setting", err)
	}
	l, err := sqlite.Open(t.Context(), path) // the file can still be served
	noError(t, err)
	noError(t, l.Close())

	c.Retention.Records = "2160h"
	_, err = move()
	noError(t, err)
	c.Retention.Records = ""
	if already, err := move(); !already || err != nil {
		t.Errorf("a rerun: got %t, %v, want nothing to do", already, err)
	}
}

func TestMoveLedger_KeepsTheErasureOfASecret(t *testing.T) {
	t.Parallel()
	path, id := storeOldSecret(t, 88*day)
	c := defaultMoveSettings(t)
	_, err := service.MoveLedger(t.Context(), c, path, false, func(string, int64) {})
	noError(t, err)
	l, err := postgres.Open(t.Context(), c.Ledger)
	noError(t, err)
	defer l.Close()
	noError(t, ledgertest.RunJobs(t.Context(), l.Housekeeping()))
	if d, err := l.StoredDelivery(t.Context(), "default", id); err != nil || d.Content != nil {
		t.Errorf("got %+v, %v, want no content", d, err)
	}
}
