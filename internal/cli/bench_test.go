package cli

import (
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestBench_WrongUsage(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"no requests in flight":   {"-inflight", "0"},
		"too many in flight":      {"-inflight", "1001"},
		"too short":               {"-duration", "10ms"},
		"no rate":                 {"-rate", "0"},
		"no such order":           {"-order", "send_last"},
		"fewer than none pending": {"-pending", "-1"},
		"type without server":     {"-type", "t"},
		"server without type":     {"-server", "http://127.0.0.1:1"},
		"profiles of another":     {"-server", "http://127.0.0.1:1", "-type", "t", "-profiles", "."},
		"memory of another":       {"-server", "http://127.0.0.1:1", "-type", "t", "-soak", "1m"},
		"ledger without claims":   {"-ledger", "postgres://127.0.0.1/x"},
		"stores of another":       {"-server", "http://127.0.0.1:1", "-type", "t", "-ledger", "postgres://127.0.0.1/x", "-claims", "redis://127.0.0.1"},
		"server that is no URL":   {"-server", "there", "-type", "t"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, stderr, code := newCLI(t, nil).run(append([]string{"bench"}, args...)...)
			if code != 2 || !strings.Contains(stderr, "bench") && !strings.Contains(stderr, "-server") {
				t.Errorf("got exit code %d, %s; want 2", code, stderr)
			}
		})
	}
}

func TestBench_UnreachableServer(t *testing.T) {
	t.Parallel()
	_, stderr, code := newCLI(t, nil).run("bench", "-server", "http://"+testkit.FreeAddress(t), "-type", "t", "-duration", "1s")
	if code != 1 || strings.Count(strings.TrimSpace(stderr), "\n") > 1 {
		t.Errorf("got exit code %d, %s; want 1 and one line after what was being measured", code, stderr)
	}
}
