//go:build measure

package claims_test

import (
	"testing"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// With 100 deliveries in flight, pipelining reduces four sequential calls to at most two round trips per
// delivery.
func TestRedis_RoundTripsPerDelivery(t *testing.T) {
	t.Parallel()
	trips := deliverMany(t, servertest.SharedRedis(t).URL(), 5000, 0)
	t.Logf("%.2f round trips per delivery", trips)
	if trips > 2 {
		t.Errorf("%.2f round trips per delivery, want at most 2", trips)
	}
}
