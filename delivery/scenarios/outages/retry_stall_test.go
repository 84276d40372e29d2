package outages

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// One person whose address always fails requests a second code, on an account without other traffic.
func TestStall_NotForOneAddressWithACooldown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg),
			deliverytest.WithPolicy("alert", deliverytest.UnlimitedAlert+deliverytest.CapOf(1, "10s")))
		w.FailKeys(deliverytest.Result500, map[string]int{"first": alwaysFails, "second": alwaysFails})
		w.Accept(deliverytest.NewRequest("alert", "first"))
		time.Sleep(15 * time.Second)
		w.Accept(deliverytest.NewRequest("alert", "second"))
		for range 30 {
			time.Sleep(10 * time.Second)
			if got, _ := deliverytest.ReadMetric(t, reg, "notifier_account_stalled", "shop"); got != 0 {
				t.Fatalf("the account is stalled after %d requests", w.Provider.RequestCount())
			}
		}
	})
}

func TestAdditionalRetries_KeepTheBreakerClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.UnlimitedAlert),
			deliverytest.WithLimits(func(a *delivery.Account) { a.Breaker = delivery.Breaker{After: 6, Probe: 10 * time.Second} }),
			func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		w.FailKeys(deliverytest.Result500, map[string]int{"k": alwaysFails})
		w.Accept(deliverytest.NewRequest("alert", "k"))
		time.Sleep(5 * time.Minute)
		w.Stop()
		if got := w.Provider.RequestCount(); got < 8 || strings.Contains(log.String(), "circuit breaker opened") {
			t.Errorf("got %d requests, want at least 8 and a closed breaker:\n%s", got, &log)
		}
	})
}
