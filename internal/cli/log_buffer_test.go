package cli

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
)

// stalledLog blocks writes until resumed is closed, and then fails them if err is set.
type stalledLog struct {
	resumed chan struct{}
	err     error
	text    bytes.Buffer
}

func (l *stalledLog) Write(line []byte) (int, error) {
	if <-l.resumed; l.err != nil {
		return 0, l.err
	}
	return l.text.Write(line)
}

func newStalledLog(format string) (*stalledLog, *process, *slog.Logger) {
	out := &stalledLog{resumed: make(chan struct{})}
	p, settings := &process{stdout: io.Discard, stderr: out}, &config.Settings{File: &config.File{}}
	settings.Log.Format = format
	return out, p, p.bufferOutput(settings.Logger)
}

// Every line is either written in order or counted, and other lines leave room for audit records.
func TestLogBuffer_StalledReader(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"json", "text"} {
		synctest.Test(t, func(t *testing.T) {
			const lines = 100
			out, p, log := newStalledLog(format)
			padding := slog.String("padding", strings.Repeat("x", logBufferBytes/64))
			log.Warn("delivery ended", padding)
			time.Sleep(logStallAfter)
			if n, failing := p.log.Status(); n != (service.LogLines{}) || !failing {
				t.Errorf("%s: got %+v dropped, failing %v; want the stall reported before any drop", format, n, failing)
			}
			for range lines - 1 {
				log.Warn("delivery ended", padding)
			}
			stats.Action{Name: "pause"}.Log(log)
			if n, failing := p.log.Status(); n != (service.LogLines{Other: lines - 64}) || !failing {
				t.Errorf("%s: got %+v dropped, failing %v; want 36 other lines", format, n, failing)
			}
			if err := p.log.flush(); err == nil {
				t.Errorf("%s: flush ignored a buffered audit record", format)
			}
			for range lines {
				stats.Action{Name: "cancel"}.Log(log, padding)
			}

			close(out.resumed)
			if err := p.log.flush(); err != nil {
				t.Error(err)
			}
			text := strings.NewReplacer(`":`, "=", `,"`, " ").Replace(out.text.String())
			n, failing := p.log.Status()
			if n.Audit == 0 || failing || strings.Count(text, fmt.Sprintf("audit=%d other=%d", n.Audit, n.Other)) != 1 {
				t.Errorf("%s: got %+v dropped, want audit records among them, and one report in the log", format, n)
			}
			before, after, _ := strings.Cut(text, "pause")
			if other, audit := strings.Count(before, "delivery ended"), strings.Count(after, "cancel"); other+n.Other != lines || audit+n.Audit != lines {
				t.Errorf("%s: wrote %d audit records and %d other lines, and dropped %+v; want %d of each", format, audit, other, n, lines)
			}
		})
	}
}

// A line that cannot be written is counted too. Without a backlog, a line is in the log when Write returns.
func TestLogBuffer_WriteFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		out, p, log := newStalledLog("text")
		close(out.resumed)
		out.err = syscall.ENOSPC
		stats.Action{Name: "pause"}.Log(log)
		if err := p.log.flush(); err == nil {
			t.Error("flush ignored a lost audit record")
		}
		out.err = nil
		log.Info("recovered")
		if text := out.text.String(); !strings.Contains(text, "recovered") || !strings.Contains(text, `msg="log lines dropped" audit=1 other=0`) {
			t.Errorf("got log %q, want the new line and a report of the lost record", text)
		}
	})
}
