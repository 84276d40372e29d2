package recipients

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
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func secretPolicy(channel, lifetime string) string {
	return fmt.Sprintf("order: send_first\nchannels: [{channel: %s}]\nexpires_after: %s\ndata: {n: {required: true, secret: true}}\n", channel, lifetime)
}

// The erasure needs neither the process that accepted the secret nor its policy.
func TestSecrets_ErasedAfterARestartWithoutThePolicy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("reset", secretPolicy("apns", "1h")),
			deliverytest.WithPolicy("statement", secretPolicy("apns", "61m")))
		ids := map[string]notifier.ID{}
		for _, typ := range []string{"reset", "statement", "alert"} {
			ids[typ] = w.Accept(deliverytest.NewRequest(typ, typ)).ID
		}
		time.Sleep(time.Second)
		w.Stop()
		time.Sleep(30 * 24 * time.Hour)
		w = deliverytest.OpenWorld(t, w.Path)
		time.Sleep(time.Second)
		for typ, id := range ids {
			if erased := w.ReadStoredDelivery(id).Content == nil; erased != (typ == "reset") {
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
		deliverytest.RunPair(t, name, func(p *deliverytest.ProviderPair) {
			id := p.Submit(deliverytest.PairMessage("link", "shipping"))
			p.Sleep(c.wait)
			if erased := p.ReadStoredDelivery(id).Content == nil; erased != (c.wait > 0) {
				p.T.Fatalf("erased is %t", erased)
			}
			p.PostReceipt("email.main", notifier.Receipt{OptOut: true, Delivery: notifier.DeliveryID{Notification: id},
				Address: "shipping@example.com", List: "news", Groups: c.left, At: time.Now()})
			wantBlocked(p, c.want)
		}, deliverytest.WithPolicy("link", secretPolicy("email, account: main", "1m")))
	}
}

func TestForget_AuditsTheOldestNotification(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		oldest := w.Accept(deliverytest.NewRequest("alert", "a")).ID
		w.Accept(deliverytest.NewRequest("alert", "b"))
		time.Sleep(time.Second)
		if _, err := w.Engine.Forget(t.Context(), notifier.Selection{Tenant: "default", Filter: notifier.Filter{Recipient: "u_1"}}, "ann"); err != nil {
			t.Fatal(err)
		}
		w.Stop()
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
	deliverytest.RunPair(t, "suppresses the type", func(p *deliverytest.ProviderPair) {
		id := p.Submit(deliverytest.PairMessage("link", "shipping"))
		p.PostReceipt("email.main", notifier.Receipt{OptOut: true, Delivery: notifier.DeliveryID{Notification: id},
			Address: "shipping@example.com", List: "news", Groups: "offers", At: time.Now()})
		wantBlocked(p, "default/link:unsubscribe")
	}, deliverytest.WithPolicy("link", secretPolicy("email, account: main", "24h")), func(c *delivery.Config, _ map[string]string) {
		c.Ledger = enginestore.NewHandle(corruptContent{c.Ledger.Database()})
	})
}
