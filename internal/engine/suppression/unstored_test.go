package suppression

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// lateWrites records what happens to the writes of an Unstored.
type lateWrites struct {
	Unstored
	// failures maps an ID to the error of its write.
	failures map[string]error
	stored   []string
	log      strings.Builder
}

func (l *lateWrites) add(address, id string) {
	write := func(context.Context) error {
		if l.failures[id] == nil {
			l.stored = append(l.stored, id)
		}
		return l.failures[id]
	}
	l.Add(&LateWrite{Address: address, ID: id, Store: write, Log: slog.New(slog.NewTextHandler(&l.log, nil)).With("id", id)})
}

func (l *lateWrites) wantDropped(t *testing.T, ids ...string) {
	t.Helper()
	if got := strings.Count(l.log.String(), "\n"); got != len(ids) {
		t.Errorf("got the log %q, want %d lines", &l.log, len(ids))
	}
	for _, id := range ids {
		if !strings.Contains(l.log.String(), `ERROR msg="recipient's choice dropped" id=`+id+" why=") {
			t.Errorf("got the log %q, want a line for %s", &l.log, id)
		}
	}
}

func TestUnstored_LimitPerAddress(t *testing.T) {
	t.Parallel()
	var l lateWrites
	for i := range maxUnstoredPerAddress {
		l.add("+525555550100", fmt.Sprint(i))
		l.add("+525555550100", "0") // a provider's retry takes no place
	}
	l.wantDropped(t)
	l.add("+5215555550100", "latest")
	l.wantDropped(t, "0")
	enginetest.Must(t, l.Flush(t.Context(), "+525555550100"))
	if got, want := strings.Join(l.stored, " "), "1 2 3 4 5 6 7 8 9 latest"; got != want {
		t.Errorf("stored %q, want %q", got, want)
	}
}

func TestUnstored_LimitOfAddresses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l lateWrites
		for i := range maxUnstoredAddresses {
			l.add(fmt.Sprint(i, "@example.com"), "first")
		}
		l.add("0@example.com", "second")
		l.add("ann@example.com", "excess")
		l.wantDropped(t, "excess")
		for more := true; more; {
			var err error
			more, err = l.Job().RunOnce(t.Context())
			enginetest.Must(t, err)
		}
		if len(l.stored) != maxUnstoredAddresses+1 || !l.has("0@example.com") {
			t.Errorf("stored %d writes, want %d and a recheck of their addresses", len(l.stored), maxUnstoredAddresses+1)
		}

		time.Sleep(recheckFor + time.Second)
		_, err := l.Job().RunOnce(t.Context())
		enginetest.Must(t, err)
		l.add("ann@example.com", "afterwards")
		l.wantDropped(t, "excess")
		if l.has("0@example.com") {
			t.Error("a stored address is still rechecked")
		}
	})
}

func TestUnstored_LogsDroppedWrites(t *testing.T) {
	t.Parallel()
	l := lateWrites{failures: map[string]error{
		"invalid": &notifier.Error{Code: notifier.CodeInvalid},
		"corrupt": fmt.Errorf("decompress content: %w", corrupt.Err),
		"waiting": errors.New("no server is writable"),
	}}
	for _, id := range []string{"invalid", "corrupt", "valid", "waiting", "behind"} {
		l.add("ann@example.com", id)
	}
	l.Close(t.Context())
	l.add("bob@example.com", "late")
	l.wantDropped(t, "invalid", "corrupt", "waiting", "behind", "late")
	if got := strings.Join(l.stored, " "); got != "valid" {
		t.Errorf("stored %q, want valid", got)
	}
}
