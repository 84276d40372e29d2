package coord

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/clock"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// Deliveries that share a unit get the same due time, even on nodes with different backlogs.
func TestDeferrals_SharedAcrossNodes(t *testing.T) {
	t.Parallel()
	now := time.Now().Truncate(time.Millisecond)
	store := claims.NewRedis(redisscript.NewRunner(servertest.SharedRedis(t).Client()), now.String())
	client := NewClient(store, nil, true, slog.New(slog.DiscardHandler))
	limit := notifier.Cap{Key: "hourly", Limit: 1, Window: time.Hour}
	var busy, idle Deferrals
	check := func(node *Deferrals, notification byte, device int, life, want time.Duration) {
		t.Helper()
		l := &ledger.Leased{}
		l.ID.Notification[0], l.ExpiresAt = notification, now.Add(life)
		for range device {
			l.ID.Ordinal++
		}
		units := client.NewCapUnits(l, new(atomic.Pointer[clock.Period]))
		if got := node.Delay(t.Context(), &units, &limit, time.Hour, now); got != want {
			t.Errorf("notification %d, device %d: got %v, want %v", notification, device, got, want)
		}
	}
	const day = 24 * time.Hour
	check(&busy, 1, 0, day, time.Hour)
	for n := range byte(5) {
		check(&busy, 2+n, 0, day, time.Hour+time.Duration(n)*30*time.Minute)
	}
	check(&idle, 6, 1, day, 3*time.Hour)
	check(&busy, 7, 0, 4*time.Hour, 150*time.Minute) // at most half of the remaining lifetime
	check(&busy, 8, 0, 2*time.Hour, time.Hour)       // close to expiry
}
