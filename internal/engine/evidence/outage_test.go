package evidence

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/engine/suppression"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/policy"
)

func TestReceive_RepliesDuringAnOutage(t *testing.T) {
	t.Parallel()
	const outage = time.Minute
	stop := notifier.Receipt{Address: enginetest.Address, ProviderID: "SM1", OptOut: true}
	start := notifier.Receipt{Address: enginetest.Address, ProviderID: "SM2", OptIn: true}
	secondStop := notifier.Receipt{Address: enginetest.Address, ProviderID: "SM3", OptOut: true}
	// A post sends a callback a second after the previous one, without waiting for its response.
	type post func(...notifier.Receipt)
	for name, c := range map[string]struct {
		// replies posts to a node that is cut off from the ledger, and to a healthy one.
		replies     func(cutOff, healthy post)
		wantBlocked bool
		wantAudits  int
	}{
		"STOP":                         {func(cutOff, _ post) { cutOff(stop) }, true, 1},
		"STOP and START in a callback": {func(cutOff, _ post) { cutOff(stop, start) }, false, 2},
		"replies that wait for each other": {func(cutOff, _ post) {
			cutOff(stop)
			cutOff(start)
			cutOff(secondStop)
		}, true, 3},
		"later START on another node": {func(cutOff, healthy post) {
			cutOff(stop)
			healthy(start)
		}, false, 2},
		"later STOP on another node": {func(cutOff, healthy post) {
			cutOff(start)
			healthy(stop)
		}, true, 2},
		"retry on another node": {func(cutOff, healthy post) {
			cutOff(stop)
			time.Sleep(store.RetryWindow)
			healthy(stop)
		}, true, 1},
		"retry after a START": {func(cutOff, healthy post) {
			cutOff(stop)
			healthy(start)
			cutOff(stop)
		}, false, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := enginetest.New(t, sqlite.Open)
			var log strings.Builder
			f.Log = slog.New(slog.NewTextHandler(&log, nil))
			cutOff, postCutOff := startNode(t, f, "Suppress", outage)
			healthy, postHealthy := startNode(t, f, "", 0)
			var requests sync.WaitGroup
			expecting := func(send func(...notifier.Receipt) error, want notifier.Code) post {
				return func(receipts ...notifier.Receipt) {
					requests.Go(func() {
						if err := send(receipts...); store.ErrorCode(err) != want {
							t.Errorf("%s: got %v, want %q", name, err, want)
						}
					})
					time.Sleep(time.Second)
				}
			}
			c.replies(expecting(postCutOff, notifier.CodeLedgerUnavailable), expecting(postHealthy, ""))
			requests.Wait()
			time.Sleep(outage)
			_, err := cutOff.Unstored.Job().RunOnce(t.Context())
			enginetest.Must(t, err)

			if got := isBlocked(t, f, healthy); got != c.wantBlocked {
				t.Errorf("%s: got blocked %t, want %t", name, got, c.wantBlocked)
			}
			if got := strings.Count(log.String(), "action=reply"); got != c.wantAudits {
				t.Errorf("%s: got %d audit records, want %d:\n%s", name, got, c.wantAudits, &log)
			}
		})
	}
}

// The delivery was leased before the STOP was stored. It is a code, which a STOP blocks too.
func TestReceive_KeptStopBlocksALeasedSMS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		const code = "order: claim_first\nexpires_after: 10m\nchannels: [sms]\ndata: {code: {code: true}}\n"
		policies, problems := policy.Load(fstest.MapFS{enginetest.Type + ".yaml": {Data: []byte(code)}}, ".")
		if policies.Policy(enginetest.Type) == nil {
			t.Fatal(problems)
		}
		f.Rules = func() *request.Rules { return &request.Rules{Policies: policies} }
		node, post := startNode(t, f, "Suppress", time.Minute)
		if err := post(notifier.Receipt{Address: enginetest.Address, ProviderID: "SM1", OptOut: true}); !store.IsUnavailable(err) {
			t.Errorf("got %v, want ledger_unavailable", err)
		}
		time.Sleep(time.Minute)
		if !isBlocked(t, f, node) {
			t.Error("the SMS is not blocked")
		}
	})
}

// isBlocked leases an SMS, and checks it as an attempt does.
func isBlocked(t *testing.T, f *enginetest.Fixture, m *suppression.Manager) bool {
	t.Helper()
	l := f.Lease("k")
	if m.NeedsReplies(l) {
		_, err := m.ApplyReplies(t.Context(), l)
		enginetest.Must(t, err)
	}
	return l.Suppressed != ""
}
