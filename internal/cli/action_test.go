package cli

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

var anyDelivery = regexp.MustCompile(`dlv_\w+`)

func TestCancel_Command(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	c.env = map[string]string{"NOTIFIER_SERVER": s.url}
	c.mustRun("pause", "-type", "order_shipped")
	c.mustRun(sendArgs(s.url, map[string]string{"-wait": ""})...)
	testkit.Eventually(t, "it waits for the pause", func() bool {
		return strings.Contains(c.mustRun("cancel", "-key", "order-42/shipped", "-dry-run"), "  would be cancelled: pending (")
	})
	first := c.mustRun("cancel", "-key", "order-42/shipped", "-why", "a slip")
	if !strings.HasSuffix(first, "  cancelled (operator)  0 requests that may have arrived\n") {
		t.Errorf("cancel printed %q", first)
	}
	status := c.mustRun("status", "-key", "order-42/shipped")
	if !strings.Contains(status, "  by loopback  ") || !strings.Contains(status, "  cancel: a slip\n") {
		t.Errorf("status printed %q without who cancelled it, and why", status)
	}
	id := strings.Fields(status)[0]
	if again := c.mustRun("cancel", id); again != first {
		t.Errorf("again: cancel printed %q, want %q", again, first)
	}
	if n := len(sim.Effects()); n != 0 {
		t.Errorf("got %d effects, want none", n)
	}
	if _, stderr, code := c.run("cancel", "ntf_00000000000000000000000000"); code != 1 || !strings.Contains(stderr, "not_found (id)") {
		t.Errorf("an id that never was: got %d, %s", code, stderr)
	}
}

func TestResolve_AndRedrive(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	sim.SetFaults([]simulate.Fault{{Channel: "apns", Kind: simulate.FaultDropReply, Times: 1}})
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	c.env = map[string]string{"NOTIFIER_SERVER": s.url}
	if _, stderr, code := c.run("send", "-type", "price_drop", "-recipient", "u_42", "-key", "drop", "-to", "apns="+strings.Repeat("ab", 32),
		"-data", "article_id=1", "-data", "article=Kettle", "-data", "price=20", "-wait", "10s"); code != 3 {
		t.Fatalf("send: got %d, %s; want 3, since it is not known to be sent", code, stderr)
	}
	status := c.mustRun("status", "-key", "drop")
	if !strings.HasPrefix(strings.Split(status, "\n")[1], "unknown ") {
		t.Fatalf("status printed %q, want it unknown", status)
	}
	id := anyDelivery.FindString(status)
	for _, refused := range []struct{ args, want string }{
		{"redrive " + id, "first resolve the delivery as not sent"},
		{"resolve " + id + " -not-sent", "a late result may still be recorded; wait, or add -force"},
		{"redrive " + strings.Fields(status)[0], "is not an id such as dlv_…"},
	} {
		if _, stderr, code := c.run(strings.Fields(refused.args)...); code == 0 || !strings.Contains(stderr, refused.want) || strings.Count(stderr, "\n") != 1 {
			t.Errorf("%s: got %d, %q; want one line with %q", refused.args, code, stderr, refused.want)
		}
	}
	if _, stderr, code := c.run("resolve", id, "-sent", "-force", "-dry-run"); code != 0 || !strings.HasPrefix(stderr, "dry run: ") {
		t.Errorf("resolve -dry-run: got %d, %q; want it marked as a dry run", code, stderr)
	}
	for range 2 {
		out := c.mustRun("resolve", id, "-not-sent", "-force", "-why", "not in the log")
		if !strings.Contains(out, "  not_sent: not in the log\n") || !strings.Contains(out, "notifier redrive "+id+"\n") {
			t.Errorf("resolve printed %q", out)
		}
	}
	first := anyDelivery.FindString(c.mustRun("redrive", id))
	if again := anyDelivery.FindString(c.mustRun("redrive", id)); again != first || first == id {
		t.Errorf("got %s, and %s again, want one new delivery", first, again)
	}
	testkit.Eventually(t, "it is sent", func() bool { return strings.Contains(c.mustRun("status", "-key", "drop"), "\nsent") })
	if out := c.mustRun("status", "-key", "drop"); !strings.Contains(out, first+"  redrive of "+id+"\n") {
		t.Errorf("status printed %q without what the new delivery repeats", out)
	}
	if n := len(sim.Effects()); n != 2 {
		t.Errorf("got %d effects, want the first and the one that somebody asked for", n)
	}
}

// A bulk action reports its counts, and changes nothing until it is confirmed.
func TestBulkAction_RequiresConfirmation(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var asked []map[string]any
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		body := map[string]any{}
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		asked = append(asked, body)
		answer := map[string]any{"redriven": 2, "already": 1, "refused": 1, "next_cursor": "",
			"refusals": []map[string]any{{"detail": "it has expired", "count": 1, "example": notifier.DeliveryID{}}}}
		if body["cursor"] == nil {
			answer["next_cursor"] = "0.x"
		}
		if body["dry_run"] != nil {
			answer["dry_run"] = true
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(server.Close)
	c := newCLI(t, map[string]string{"NOTIFIER_SERVER": server.URL})
	const sum = "4 redriven, 2 already done, 2 not eligible"
	if out := c.mustRun("redrive", "-state", "dead", "-dry-run"); !strings.HasPrefix(out, "dry run: "+sum+"\n  2 not eligible, such as dlv_") {
		t.Errorf("a dry run printed %q", out)
	}
	if _, stderr, code := c.run("redrive", "-state", "dead"); code != 1 || !strings.Contains(stderr, "nothing was changed (planned: "+sum+"); add -yes") {
		t.Errorf("without anybody to ask: got %d, %q", code, stderr)
	}
	if len(asked) != 4 {
		t.Errorf("got %d requests, want the two of each dry run", len(asked))
	}
	asked = nil
	if out := c.mustRun("redrive", "-state", "dead", "-yes", "-why", "mended"); !strings.HasPrefix(out, sum+"\n") {
		t.Errorf("redrive printed %q", out)
	}
	want := map[string]any{"filter": map[string]any{"state": "dead"}, "everyone": true, "why": "mended", "cursor": "0.x"}
	if diff := cmp.Diff(want, asked[len(asked)-1]); diff != "" || len(asked) != 4 {
		t.Errorf("the last of %d requests (-want +got):\n%s", len(asked), diff)
	}
}

func TestActions_UsageErrors(t *testing.T) {
	t.Parallel()
	c := newCLI(t, nil)
	for args, want := range map[string]string{
		"cancel":                               "requires either an id or a filter",
		"cancel ntf_x -type a":                 "requires either an id or a filter",
		"cancel -key k -type a":                "requires either an id or a filter",
		"cancel dlv_x":                         "is not an id such as ntf_…",
		"cancel -since soon":                   "must be a time such as",
		"cancel -type ":                        "must not be empty",
		"resolve dlv_x":                        "-sent or -not-sent",
		"resolve dlv_x -sent -not-sent":        "-sent or -not-sent",
		"resolve dlv_x -sent -redrive":         "requires -not-sent",
		"resolve dlv_x -not-sent -expires 2h":  "requires -redrive",
		"redrive dlv_x -expires 2020-01-01":    "must be a time such as",
		"redrive dlv_x -state unknown -reason": "flag needs an argument",
	} {
		if _, stderr, code := c.run(strings.Split(args, " ")...); code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("%s: got %d, %q; want 2 and %q", args, code, stderr, want)
		}
	}
}

// A redrive by filter selects earlier redrives only up to an absolute time in the past.
func TestResolve_IncludeRedrivesBefore(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultDropReply, Times: 9}})
	for name, text := range map[string]string{
		"policies/note.yaml": "order: claim_first\nchannels: [{channel: email}]\n", "templates/note/email.yaml": "subject: Hi\ntext: Hi\n",
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	c := newCLI(t, nil)
	c.env = map[string]string{"NOTIFIER_SERVER": c.serve(filepath.Join(dir, configName)).url}
	c.mustRun("send", "-type", "note", "-recipient", "u_1", "-key", "k", "-to", "email=ann@example.com")
	wantEmails := func(want int) {
		t.Helper()
		testkit.Eventually(t, "all deliveries finish", func() bool { return strings.Contains(c.mustRun("status", "-key", "k"), "\nunknown") })
		if got := len(sim.Effects()); got != want {
			t.Fatalf("the provider received %d emails, want %d", got, want)
		}
	}
	wantEmails(1)
	resolve := "resolve -recipient u_1 -account main -not-sent -force -redrive -yes "
	runTwice := func(command string, emails int) {
		t.Helper()
		c.mustRun(strings.Fields(command)...)
		wantEmails(emails)
		if out := c.mustRun(strings.Fields(command)...); !strings.Contains(out, "1 skipped") {
			t.Errorf("the retry printed %q, want 1 skipped", out)
		}
		wantEmails(emails)
	}
	runTwice(resolve, 2)
	resolve += "-include-redrives-before "
	runTwice(resolve+time.Now().Format(time.RFC3339Nano), 3)
	for value, want := range map[string]string{"1h": "absolute time", "2199-01-01T00:00:00Z": "must be in the past"} {
		if _, stderr, code := c.run(strings.Fields(resolve + value)...); code == 0 || !strings.Contains(stderr, want) {
			t.Errorf("%s: got exit code %d and %q, want an error with %q", value, code, stderr, want)
		}
	}
}
