package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
)

// scriptTimeout is how long dashboard.js waits for a refresh.
const scriptTimeout = 20 * time.Second

// Every page loads in time even if the ledger hangs.
func TestPages_LedgerHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newIncidentFake(t, time.Now())
		var many []notifier.DeliveryState
		for range 20 {
			many = append(many, notifier.DeliveryState{Channel: notifier.ChannelEmail, State: notifier.StateSent, PossibleEffects: 1})
		}
		f.addNotification(notifier.Notification{Type: "weekly_digest", Recipient: "u_1", AcceptedAt: time.Now()}, many...)
		f.slow = 10 * time.Second // as long as the engine waits
		s := newSite(f.config())
		for _, path := range pagePathsOf(f) {
			began := time.Now()
			s.get(t, path).wantText(t, http.StatusOK)
			if took := time.Since(began); took >= scriptTimeout {
				t.Errorf("%s took %s", path, took)
			}
		}
	})
}

func TestNotification_RefreshOmitsContent(t *testing.T) {
	t.Parallel()
	f := newIncidentFake(t, time.Now())
	path := "/notifications/" + f.notifications[0].ID.String()
	s := newSite(f.config())
	s.get(t, path).wantText(t, http.StatusOK, "Timeline", "Now 20 % off")
	part := s.do(t, http.MethodGet, path, nil, "Notifier-Part", "main").Body.String()
	if !strings.Contains(part, "Timeline") || strings.Contains(part, "Now 20 % off") {
		t.Errorf("got %s", part)
	}
}
