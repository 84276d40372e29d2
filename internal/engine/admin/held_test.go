package admin

import (
	"bytes"
	"log/slog"
	"regexp"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// After a restore, operators repeat the cancellations in the audit log. A fan-out that is missing there would resume.
func TestCancelHeld_LogsEachFanout(t *testing.T) {
	t.Parallel()
	f := enginetest.New(t, sqlite.Open)
	var log bytes.Buffer
	f.Log = slog.New(slog.NewTextHandler(&log, nil))
	s := newService(f)
	id := fanout.ID(tenant, "runaway")
	f.Accept(fanout.MemberKey(id, "u_1"))
	f.Accept(fanout.MemberKey(id, "u_2"))
	p, err := s.pauses.Pause(notifier.Pause{Tenant: tenant, Type: enginetest.Type})
	enginetest.Must(t, err)

	_, err = s.CancelHeld(t.Context(), &p, "", notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann", Why: "typo"})
	enginetest.Must(t, err)
	record := regexp.MustCompile("cancel_fanout.*" + id + ".*ann")
	if got := len(record.FindAllString(log.String(), -1)); got != 1 {
		t.Errorf("got %d records of the fan-out, want 1:\n%s", got, &log)
	}
}
