package features

import (
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// A node whose log pipe is full starts, sends and stops. Once the reader has exited, it reports the lost lines.
func TestLog_ReaderStalls(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)}))
	reader, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	defer pipe.Close()
	fillPipe(t, pipe)
	s.Output = pipe
	s.Start()
	if n := s.AwaitFinished([]string{s.MustSend(e2e.MessageTo(sim, "note", "apns", 1), false)})[0]; n.State != notifier.StateSent {
		t.Errorf("got %s, want sent", n.State)
	}
	if s.Stop(); !s.Cmd.ProcessState.Success() {
		t.Errorf("got %v, want exit code 0", s.Cmd.ProcessState)
	}

	s.Start()
	reader.Close()
	testkit.Eventually(t, "the metric counts the lost lines", func() bool {
		const series = `notifier_log_lines_dropped_total{kind="other"} `
		page := s.Metrics()
		return strings.Contains(page, series) && !strings.Contains(page, series+"0\n") && strings.Contains(page, "\nnotifier_log_failing 1\n")
	})
	res, err := testkit.Client.Get(s.URL() + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err != nil || !strings.Contains(string(body), `"log_failing"`) {
		t.Errorf("/readyz: got %s, %v; want log_failing", body, err)
	}
}

// fillPipe writes until a pipe is full. A write deadline cannot show that, because it can pass before the write begins.
func fillPipe(t *testing.T, pipe *os.File) {
	t.Helper()
	conn, err := pipe.SyscallConn()
	e2e.RequireNoError(t, err)
	var writeErr error
	e2e.RequireNoError(t, conn.Control(func(fd uintptr) {
		e2e.RequireNoError(t, syscall.SetNonblock(int(fd), true))
		for writeErr == nil {
			_, writeErr = syscall.Write(int(fd), make([]byte, 1<<20))
		}
	}))
	if !errors.Is(writeErr, syscall.EAGAIN) {
		t.Fatalf("got %v, want a full pipe", writeErr)
	}
}
