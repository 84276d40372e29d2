package stats

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/storage/ledger"
)

func newIntent(tenant, key string, content byte) *ledger.Intent {
	return &ledger.Intent{Tenant: tenant, Key: key, Fingerprint: [32]byte{content}}
}

func TestLookalikes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newLookalikes(100)
		for _, step := range []struct {
			name  string
			after time.Duration
			in    *ledger.Intent
			want  bool
		}{
			{"the first", 0, newIntent("a", "1", 1), false},
			{"the same key again", time.Minute, newIntent("a", "1", 1), false},
			{"another key", 0, newIntent("a", "2", 1), true},
			{"that key again", 0, newIntent("a", "2", 1), true},
			{"something else", 0, newIntent("a", "3", 2), false},
			{"of another tenant", 0, newIntent("b", "4", 1), false},
			{"just within the hour", 58 * time.Minute, newIntent("a", "5", 1), true},
			{"an hour after the first", time.Minute, newIntent("a", "6", 1), false},
			{"which is the first from now on", 59 * time.Minute, newIntent("a", "7", 1), true},
		} {
			time.Sleep(step.after)
			if got := l.observeRequest(step.in); got != step.want {
				t.Errorf("%s: got %v, want %v", step.name, got, step.want)
			}
		}
	})
}

// Only two maps of requests are kept, and they always include the latest requests.
func TestLookalikes_Bounded(t *testing.T) {
	t.Parallel()
	const capacity = 10
	l := newLookalikes(capacity)
	for content := range byte(200) {
		l.observeRequest(newIntent("a", "1", content))
		if kept := len(l.current) + len(l.previous); kept > 2*capacity {
			t.Fatalf("%d are kept after %d requests, want at most %d", kept, content+1, 2*capacity)
		}
		if content >= capacity && !l.observeRequest(newIntent("a", "2", content-capacity+1)) {
			t.Fatalf("the %dth request from the end is forgotten", capacity)
		}
	}
}
