package delivery_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier/delivery"
)

// One person whose address always fails requests a second code, on an account without other traffic.
func TestStall_NotForOneAddressWithACooldown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := newWorld(t, withRegistry(reg), withPolicy("alert", unlimitedAlert+capOf(1, "10s")))
		w.failKeys(result500, map[string]int{"first": alwaysFails, "second": alwaysFails})
		w.accept(newRequest("alert", "first"))
		time.Sleep(15 * time.Second)
		w.accept(newRequest("alert", "second"))
		for range 30 {
			time.Sleep(10 * time.Second)
			if got, _ := readMetric(t, reg, "notifier_account_stalled", "shop"); got != 0 {
				t.Fatalf("the account is stalled after %d requests", w.provider.requestCount())
			}
		}
	})
}

func TestAdditionalRetries_KeepTheBreakerClosed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		w := newWorld(t, withPolicy("alert", unlimitedAlert), withLimits(func(a *delivery.Account) { a.Breaker = delivery.Breaker{After: 6, Probe: 10 * time.Second} }),
			func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		w.failKeys(result500, map[string]int{"k": alwaysFails})
		w.accept(newRequest("alert", "k"))
		time.Sleep(5 * time.Minute)
		w.stop()
		if got := w.provider.requestCount(); got < 8 || strings.Contains(log.String(), "circuit breaker opened") {
			t.Errorf("got %d requests, want at least 8 and a closed breaker:\n%s", got, &log)
		}
	})
}
