package features

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

func TestFanout_CommandsAndCancel(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"once": e2e.QuickPolicy(notifier.OrderClaimFirst, 0), "note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	testkit.WriteFiles(t, dir, map[string]string{
		"good.csv":  "recipient,email\nu1,a@example.com\nu2,b@example.com\n",
		"typo.csv":  "recipient,email\nu1,a@example.com\nu2,b.example.com\n",
		"extra.csv": "recipient,email,plan\nu1,a@example.com,pro\n",
	})
	e2e.ReplaceInConfig(t, dir, "channels:\n", "region: eu\nregions: {eu: {url: 'https://eu.example.com'}, us: {url: 'https://us.example.com'}}\nchannels:\n")
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	expect := func(code int, want string, args ...string) string {
		t.Helper()
		stdout, stderr, got := e2e.NewCLI(t, map[string]string{"NOTIFIER_SERVER": s.URL()}).Run(args...)
		if got != code || !strings.Contains(stdout+stderr, want) {
			t.Fatalf("%v: got exit code %d, want %d and %q:\n%s%s", args, got, code, want, stdout, stderr)
		}
		return stdout + stderr
	}
	upload := func(file, typ, key string) []string {
		return []string{"fanout", filepath.Join(dir, file), "-type", typ, "-key", key, "-data", "text=" + key}
	}
	id := func(key string) string { return fanout.ID("default", key) }

	pause := strings.Fields(expect(0, "pau_", "pause", "-channel", "email"))[0]
	expect(1, "-ignore", upload("extra.csv", "note", "kept")...)
	expect(1, "wrong_region", append(upload("good.csv", "note", "kept"), "-home", "us")...)
	expect(1, "https://us.example.com", "send", "-home", "us", "-type", "note", "-key", "k", "-recipient", "u1", "-to", "email=a@example.com", "-data", "text=a")
	expect(0, "no fan-outs", "fanouts")
	expect(1, "typo.csv:3: invalid", upload("typo.csv", "note", "kept")...)
	expect(2, "must be a positive whole number", append(upload("good.csv", "note", "kept"), "-rate", "0")...)
	began := time.Now()
	expect(0, "1 added, 1 already added", append(upload("good.csv", "note", "kept"), "-rate", "2")...)
	if took := time.Since(began); took < time.Second/2 {
		t.Errorf("-rate 2 sent the second row after %v", took)
	}
	if out := expect(0, "2 added", append(upload("good.csv", "note", "stopped"), "-expires-at", "2099-01-01T00:00:00Z")...); strings.Count(out, "ignored expires_at") != 1 {
		t.Errorf("want one warning about the expiry, got:\n%s", out)
	}
	expect(0, "2 pending", "fanouts", id("stopped"))
	expect(0, "fan-out cancelled", "cancel", "-fanout", id("stopped"), "-yes")
	expect(1, "was cancelled", upload("good.csv", "note", "stopped")...)
	if out := expect(0, id("kept"), "list", "-fanout", id("kept")); strings.Count(out, "ntf_") != 2 {
		t.Errorf("want 2 notifications, got:\n%s", out)
	}

	// Under both orders, a crash after the first commit of a cancellation sends nothing.
	expect(0, "2 added", upload("good.csv", "note", "crash-note")...)
	expect(0, "2 added", upload("good.csv", "once", "crash-once")...)
	s.Kill()
	l, err := sqlite.Open(t.Context(), s.LedgerPath())
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"crash-note", "crash-once"} {
		if err := l.CancelFanout(t.Context(), "default", id(key), notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
			t.Error(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	s.Start()
	expect(0, "", "resume", pause)
	c, err := client.New(client.Config{URL: s.URL()})
	if err != nil {
		t.Fatal(err)
	}
	for key, state := range map[string]notifier.State{"kept": "sent", "stopped": "cancelled", "crash-note": "cancelled", "crash-once": "cancelled"} {
		testkit.Eventually(t, key+" is "+string(state), func() bool {
			f, err := c.GetFanout(t.Context(), id(key))
			return err == nil && f.Progress.Counts[state] == 2
		})
	}
	if got := sim.Effects(); len(got) != 2 {
		t.Errorf("the provider received %+v, want only the 2 emails that were not cancelled", got)
	}

	// The Go client adds to the same fan-out, which can be cancelled with nothing pending.
	got, results, err := c.SendFanout(t.Context(), client.Fanout{Key: "kept", Type: "note", Data: map[string]any{"text": "kept"}},
		[]client.Recipient{{ID: "u1", To: client.To{Email: []client.Email{{Address: "a@example.com"}}}}})
	if err != nil || got != id("kept") || !results[0].Replayed {
		t.Fatalf("got %s, %+v, %v; want a replay", got, results, err)
	}
	if err := c.CancelFanout(t.Context(), got, "done"); err != nil {
		t.Fatal(err)
	}
	expect(0, `"cancelled_why":"done"`, "fanouts", "-json")
}
