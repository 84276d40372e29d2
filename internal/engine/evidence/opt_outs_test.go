package evidence

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

func TestReceive_LogsUnstoredReplies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		var log strings.Builder
		f.Log = slog.New(slog.NewTextHandler(&log, nil))
		post := startSwitchover(t, f, "Suppress", store.RetryWindow+9*time.Second)
		stop := notifier.Receipt{Address: enginetest.Address, ProviderID: "SM1", OptOut: true}
		start := notifier.Receipt{Address: enginetest.Address, ProviderID: "SM2", OptIn: true}
		if err := post(stop, start); store.ErrorCode(err) != notifier.CodeLedgerUnavailable {
			t.Errorf("got %v, want ledger_unavailable", err)
		}
		enginetest.Must(t, post(stop, start)) // waits for the end of the outage

		for text, want := range map[string]int{
			`ERROR msg="opt-out may not be stored" account=main provider_id=SM1`: 1,
			`ERROR msg="opt-in may not be stored" account=main provider_id=SM2`:  1,
			enginetest.Address: 0,
		} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("the log contains %q %d times, want %d:\n%s", text, got, want, &log)
			}
		}
	})
}

func TestReceive_AuditsEachReplyOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		var log strings.Builder
		f.Log = slog.New(slog.NewTextHandler(&log, nil))
		post := startSwitchover(t, f, "Suppress", 0)
		start := notifier.Receipt{Address: enginetest.Address, ProviderID: "SM1", OptIn: true}
		stop := notifier.Receipt{Address: enginetest.Address, ProviderID: "SM2", OptOut: true}
		for _, reply := range []notifier.Receipt{start, stop, start} {
			enginetest.Must(t, post(reply))
		}

		for text, want := range map[string]int{
			"msg=audit action=reply":                     2,
			"account=main provider_id=SM1 opt_out=false": 1,
			"account=main provider_id=SM2 opt_out=true":  1,
			enginetest.Address:                           0,
		} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("the log contains %q %d times, want %d:\n%s", text, got, want, &log)
			}
		}
	})
}

// Email providers retry, and the repair for these log records applies only to SMS.
func TestLogReplies_SkipsEmail(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	s := &Receipts{log: slog.New(slog.NewTextHandler(&log, nil))}
	unsubscribe := notifier.Receipt{Channel: notifier.ChannelEmail, ProviderID: "m1", OptOut: true}
	s.logUnstoredReplies([]choice{{Receipt: unsubscribe}})
	s.logReply(&unsubscribe)
	if log.Len() > 0 {
		t.Errorf("got the log %q, want none", &log)
	}
}
