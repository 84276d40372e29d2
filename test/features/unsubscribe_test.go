package features

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/internal/tools/initial"
)

// startSimulatorProcess runs "notifier simulate", and returns the addresses and log path that it prints.
func startSimulatorProcess(t *testing.T, bin, dir string, args ...string) map[string]string {
	t.Helper()
	any := "127.0.0.1:0"
	cmd := exec.Command(bin, append([]string{"simulate", "-dir", dir, "-apns", any, "-fcm", any, "-smtp", any, "-http", any}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := servertest.Start(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	at := map[string]string{}
	for lines := bufio.NewScanner(out); at["log"] == "" && lines.Scan(); {
		name, where, _ := strings.Cut(lines.Text(), " ")
		at[name] = strings.TrimSpace(where)
	}
	if at["log"] == "" {
		t.Fatalf("the simulated providers said %v", at)
	}
	return at
}

func readEmailLog(t *testing.T, log string) (mails []simulate.Entry) {
	t.Helper()
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var e simulate.Entry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		mails = append(mails, e)
	}
	return mails
}

// requestUnsubscribeLink requests a link as a mailbox provider would: through the proxy at
// public_url, without an API key or cookies.
func requestUnsubscribeLink(s *e2e.Server, method, link, body string) (status int, page string) {
	s.T.Helper()
	path, ok := strings.CutPrefix(link, "https://notify.example.com/mail")
	if !ok {
		s.T.Fatalf("the link is %q, want it under public_url", link)
	}
	req, err := http.NewRequest(method, s.URL()+path, strings.NewReader(body))
	if err != nil {
		s.T.Fatal(err)
	}
	req.Host = "notify.example.com"
	if body != "" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	res, err := testkit.Client.Do(req)
	if err != nil {
		s.T.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		s.T.Fatal(err)
	}
	return res.StatusCode, string(text)
}

// setUpUnsubscribe creates an installation with two email types: "digest" has an unsubscribe link,
// and "receipt" does not.
func setUpUnsubscribe(t *testing.T, bin string) (dir, log string) {
	t.Helper()
	dir = t.TempDir()
	e2e.NewCLI(t, nil).MustRun("init", "-simulated", dir)
	for _, folder := range []string{"policies", "templates"} {
		if err := os.RemoveAll(filepath.Join(dir, folder)); err != nil {
			t.Fatal(err)
		}
	}
	// The first email is greylisted after its data has been sent.
	testkit.WriteFiles(t, dir, map[string]string{
		"faults.json": `[{"channel": "email", "kind": "reply", "stage": "dot", "status": 451, "reason": "4.7.1 Greylisted", "times": 1}]`,
		"policies/digest.yaml": "order: claim_first\nchannels: [{channel: email, collapse: digests}]\nunsubscribe: true\n" +
			"retry: {initial: 10ms, factor: 1, max: 10ms}\n",
		"policies/receipt.yaml":        "order: send_first\nexpires_after: 1h\nchannels: [{channel: email}]\n",
		"templates/digest/email.yaml":  "subject: Your week\ntext: \"No more of these: {{.unsubscribe_url}}\"\n",
		"templates/receipt/email.yaml": "subject: Your receipt\ntext: Thank you\n",
	})
	at := startSimulatorProcess(t, bin, dir, "-faults", filepath.Join(dir, "faults.json"))
	config := filepath.Join(dir, e2e.ConfigName)
	src, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	made := strings.NewReplacer(simulate.DefaultSMTP, at["email"], `"http://127.0.0.1:8080"`, "https://notify.example.com/mail",
		initial.HTTPAddress, "${"+e2e.ListenVariable+"}", initial.GRPCAddress, e2e.AnyPort).Replace(string(src))
	testkit.WriteFiles(t, dir, map[string]string{e2e.ConfigName: made + "\ntenants: {default: {events: {}}}\n"})
	return dir, at["log"]
}

// A one-click unsubscribe stops one type for one address. Other types and recipients are unaffected.
func TestServe_OneClickUnsubscribe(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t)
	dir, log := setUpUnsubscribe(t, bin)
	s := e2e.NewServer(t, bin, dir)
	s.Start()
	want := func(typ, key, address string, want notifier.State) {
		t.Helper()
		id, err := s.Send(e2e.Message{Key: key, Type: typ, Recipient: "u_" + address, To: map[string][]map[string]string{"email": {{"address": address}}}})
		if err != nil {
			t.Fatal(err)
		}
		if got := s.AwaitFinished([]string{id})[0]; got.State != want {
			t.Errorf("%s to %s: got %s, %+v, want %s", key, address, got.State, got.Deliveries, want)
		}
	}
	want("digest", "week-1/ann", "ann@example.com", notifier.StateSent)
	mails := readEmailLog(t, log)
	if len(mails) != 2 || mails[0].BodyHash != mails[1].BodyHash || mails[0].Unsubscribe != mails[1].Unsubscribe || mails[0].Fence == mails[1].Fence {
		t.Fatalf("got %+v, want two attempts with the same mail", mails)
	}
	link := mails[0].Unsubscribe

	// GET and HEAD requests, such as those of link scanners, do not unsubscribe.
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodGet} {
		if status, page := requestUnsubscribeLink(s, method, link, ""); status != http.StatusOK || method == http.MethodGet && !strings.Contains(page, "Unsubscribe</button>") {
			t.Errorf("%s: got %d, %s", method, status, page)
		}
	}
	want("digest", "week-2/ann", "ann@example.com", notifier.StateSent)
	if list := testkit.Suppressions(t, s.URL(), ""); len(list) != 0 {
		t.Errorf("got %+v, want no suppression yet", list)
	}

	// Links stay valid across a restart, and a crash right after a click neither loses nor repeats its event.
	for range 3 {
		s.Kill()
		s.Start()
		if status, page := requestUnsubscribeLink(s, http.MethodPost, link, "List-Unsubscribe=One-Click"); status != http.StatusOK {
			t.Errorf("got %d, %s", status, page)
		}
	}
	list := testkit.Suppressions(t, s.URL(), "cause=unsubscribe")
	if len(list) != 1 || list[0].Type != "digest" || list[0].By != notifier.ByRecipient || list[0].Evidence != "the link in "+mails[0].Delivery+", by one-click POST" {
		t.Errorf("got %+v, want one, with the delivery %s", list, mails[0].Delivery)
	}
	if list[0].DeliveryRecipient != "u_ann@example.com" {
		t.Errorf("the suppression names the recipient %q", list[0].DeliveryRecipient)
	}
	if out := e2e.NewCLI(t, nil).MustRun("suppressions", "-server", s.URL(), "-recipient", "u_ann@example.com"); !strings.Contains(out, "(message to u_ann@example.com)") {
		t.Errorf("the command printed %q, want the suppression with its recipient", out)
	}
	want("digest", "week-3/ann", "ann@example.com", notifier.StateSuppressed)
	want("digest", "week-3/bob", "bob@example.com", notifier.StateSent)
	want("receipt", "order-42/receipt", "ann@example.com", notifier.StateSent)

	var feed notifier.EventPage
	isLast := func(e notifier.Event) bool { return e.Key == "order-42/receipt" }
	testkit.Within(time.Minute, func() bool {
		_, err := s.RequestJSON(http.MethodGet, "/v1/events", "", &feed)
		return err == nil && slices.ContainsFunc(feed.Events, isLast)
	})
	events := slices.DeleteFunc(feed.Events, func(e notifier.Event) bool { return !e.Unsubscribed })
	if len(events) != 1 || events[0].Delivery.String() != mails[0].Delivery {
		t.Errorf("got %+v, want one unsubscribe event for %s", events, mails[0].Delivery)
	}

	// A truncated link gets an error page.
	if status, page := requestUnsubscribeLink(s, http.MethodPost, link[:len(link)-5], "List-Unsubscribe=One-Click"); status != http.StatusNotFound || !strings.Contains(page, "is not valid") {
		t.Errorf("cut off: got %d, %s", status, page)
	}
	mails = readEmailLog(t, log)
	if i := slices.IndexFunc(mails, func(e simulate.Entry) bool { return e.Title == "Your receipt" }); i < 0 || mails[i].Unsubscribe != "" {
		t.Errorf("got %+v, want a receipt without a link", mails)
	}
	if strings.Contains(s.ReadLog(), link[len(link)-40:]) {
		t.Error("the server's log contains the link")
	}
}
