package delivery_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

func secretPolicy(channel, lifetime string) string {
	return fmt.Sprintf("order: send_first\nchannels: [{channel: %s}]\nexpires_after: %s\ndata: {n: {required: true, secret: true}}\n", channel, lifetime)
}

func (w *world) readStoredDelivery(id notifier.ID) *notifier.Delivery {
	w.t.Helper()
	d, err := w.ledger.StoredDelivery(w.t.Context(), "default", notifier.DeliveryID{Notification: id})
	if err != nil {
		w.t.Fatal(err)
	}
	return d
}

// The erasure needs neither the process that accepted the secret nor its policy.
func TestSecrets_ErasedAfterARestartWithoutThePolicy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("reset", secretPolicy("apns", "1h")), withPolicy("statement", secretPolicy("apns", "61m")))
		ids := map[string]notifier.ID{}
		for _, typ := range []string{"reset", "statement", "alert"} {
			ids[typ] = w.accept(newRequest(typ, typ)).ID
		}
		time.Sleep(time.Second)
		w.stop()
		time.Sleep(30 * 24 * time.Hour)
		w = openWorld(t, w.path)
		time.Sleep(time.Second)
		for typ, id := range ids {
			if erased := w.readStoredDelivery(id).Content == nil; erased != (typ == "reset") {
				t.Errorf("%s: erased is %t", typ, erased)
			}
		}
	})
}

func TestSecrets_UnsubscribeAfterTheErasure(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		wait       time.Duration
		left, want string
	}{
		"its own group before the erasure": {0, "shipping", "default/link:unsubscribe"},
		"another group":                    {2 * time.Minute, "offers", ""},
		"the whole list":                   {2 * time.Minute, "", "default/link:unsubscribe"},
	} {
		runPair(t, name, func(p *providerPair) {
			id := p.send(pairMessage("link", "shipping"))
			p.sleep(c.wait)
			if erased := p.readStoredDelivery(id).Content == nil; erased != (c.wait > 0) {
				p.t.Fatalf("erased is %t", erased)
			}
			p.postReceipt("email.main", notifier.Receipt{OptOut: true, Delivery: notifier.DeliveryID{Notification: id},
				Address: "shipping@example.com", List: "news", Groups: c.left, At: time.Now()})
			p.wantBlocked(c.want)
		}, withPolicy("link", secretPolicy("email, account: main", "1m")))
	}
}

func TestForget_AuditsTheOldestNotification(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		w := newWorld(t, func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		oldest := w.accept(newRequest("alert", "a")).ID
		w.accept(newRequest("alert", "b"))
		time.Sleep(time.Second)
		if _, err := w.engine.Forget(t.Context(), notifier.Selection{Tenant: "default", Filter: notifier.Filter{Recipient: "u_1"}}, "ann"); err != nil {
			t.Fatal(err)
		}
		w.stop()
		if got := log.String(); !strings.Contains(got, "target="+oldest.String()) || strings.Contains(got, "u_1") {
			t.Errorf("got the log %q, want the target %v and no recipient", got, oldest)
		}
	})
}

// corruptContent is a ledger that cannot decompress any stored message.
type corruptContent struct{ enginestore.Database }

func (corruptContent) StoredDelivery(context.Context, string, notifier.DeliveryID) (*notifier.Delivery, error) {
	return nil, corrupt.Err
}

func TestOptOut_FromAGroupOfACorruptEmail(t *testing.T) {
	t.Parallel()
	runPair(t, "suppresses the type", func(p *providerPair) {
		id := p.send(pairMessage("link", "shipping"))
		p.postReceipt("email.main", notifier.Receipt{OptOut: true, Delivery: notifier.DeliveryID{Notification: id},
			Address: "shipping@example.com", List: "news", Groups: "offers", At: time.Now()})
		p.wantBlocked("default/link:unsubscribe")
	}, withPolicy("link", secretPolicy("email, account: main", "24h")), func(c *delivery.Config, _ map[string]string) {
		c.Ledger = enginestore.NewHandle(corruptContent{c.Ledger.Database()})
	})
}
