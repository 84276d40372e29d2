package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

const ownReceiverSecret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

// loggingReceiver is a webhook receiver that logs a line of its handler's choice for each request.
type loggingReceiver struct {
	*httptest.Server
	mu  sync.Mutex
	log []string
}

// startLoggingReceiver serializes the calls of handle.
func startLoggingReceiver(t *testing.T, handle func(w http.ResponseWriter, h http.Header, body string) (line string)) *loggingReceiver {
	r := &loggingReceiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.log = append(r.log, handle(w, req.Header, string(body)))
	}))
	t.Cleanup(r.Close)
	return r
}

// wantLog checks and clears the log.
func (r *loggingReceiver) wantLog(t *testing.T, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, r.takeLog()); diff != "" {
		t.Errorf("the receiver's log (-want +got):\n%s", diff)
	}
}

// takeLog returns the log, and clears it.
func (r *loggingReceiver) takeLog() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	log := r.log
	r.log = nil
	return log
}

// newServerWithFiles returns a server for a project that lacks only a listen address.
func newServerWithFiles(t *testing.T, files map[string]string, env ...string) *server {
	t.Helper()
	files[configName] += "\nlisten: {http: \"${" + listenVariable + "}\"}\n"
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, files)
	return newServer(t, testkit.Binary(t), dir, env...)
}

// mustPostJSON posts body, and decodes the successful response into a T.
func mustPostJSON[T any](t *testing.T, url, body string) (response T) {
	t.Helper()
	res, err := testkit.Client.Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body)
	if res.StatusCode/100 != 2 || json.Unmarshal(text, &response) != nil {
		t.Fatalf("%s: %s: %s", url, res.Status, text)
	}
	return response
}

// recipe is an example request.
type recipe map[string]any

// readRecipe returns the request in one section of docs/guides/recipes.md.
func readRecipe(t *testing.T, heading string) recipe {
	t.Helper()
	_, request, _ := strings.Cut(sectionOf(t, readManualPage(t, "guides/recipes.md"), heading), "```json\n")
	return decodeRecipe(t, request)
}

// readExampleRequest returns the file request.json of a project under examples/.
func readExampleRequest(t *testing.T, name string) string {
	t.Helper()
	request, err := os.ReadFile(repoPath("examples", name, "request.json"))
	requireNoError(t, err)
	return string(request)
}

func decodeRecipe(t *testing.T, text string) (r recipe) {
	t.Helper()
	requireNoError(t, json.NewDecoder(strings.NewReader(text)).Decode(&r))
	return r
}

// send sends the recipe's request to a receiver, with some fields changed, and returns the notification's ID.
func (r recipe) send(t *testing.T, s *server, to *loggingReceiver, changes map[string]any) string {
	t.Helper()
	request := maps.Clone(r)
	request["to"] = json.RawMessage(`{"webhook": [{"url": "` + to.URL + `/api"}]}`)
	maps.Copy(request, changes)
	body, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	return mustPostJSON[notifier.Notification](t, s.url()+"/v1/notifications", string(body)).ID.String()
}

// startPlainType serves one claim_first webhook type, and a receiver that logs each body.
func startPlainType(t *testing.T, name, policy, body string) (*server, *loggingReceiver) {
	t.Helper()
	s := newServerWithFiles(t, map[string]string{
		configName:                            "channels: {webhook: {out: {allow_private: true, secrets: {default: [" + ownReceiverSecret + "]}}}}",
		"policies/" + name + ".yaml":          "order: claim_first\nchannels: [{channel: webhook}]\n" + policy,
		"templates/" + name + "/webhook.yaml": "body: " + body,
	})
	s.start()
	return s, startLoggingReceiver(t, func(_ http.ResponseWriter, _ http.Header, body string) string { return body })
}

func wantRecipeResults(t *testing.T, s *server, ids []string, want ...string) {
	t.Helper()
	var got []string
	for _, n := range s.awaitFinished(ids) {
		got = append(got, strings.TrimSpace(fmt.Sprint(n.Deliveries[0].State, " ", n.Deliveries[0].Reason)))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
}

func TestRecipes_MoveAReminder(t *testing.T) {
	t.Parallel()
	r := readRecipe(t, "Move a reminder")
	s, receiver := startPlainType(t, "reminder", "data: {time: {required: true}}", `"{{.time}}"`)
	first := r.send(t, s, receiver, map[string]any{"send_at": time.Now().AddDate(0, 3, 0)})
	move := map[string]any{"version": 2, "send_at": time.Now(), "data": map[string]string{"time": "11:00"}, "key": "visit-77/2"}
	wantRecipeResults(t, s, []string{r.send(t, s, receiver, move)}, "sent")
	n, ok := s.getNotification(first)
	if !ok || n.Deliveries[0].State != notifier.StatePending || n.Deliveries[0].Reason != notifier.ReasonStale {
		t.Errorf("version 1: got %+v, want a pending delivery with the reason stale", n)
	}
	receiver.wantLog(t, `"11:00"`)
}

func TestRecipes_Debounce(t *testing.T) {
	t.Parallel()
	r := readRecipe(t, "Debounce")
	s, receiver := startPlainType(t, "comments", "data: {count: {required: true}}", `"{{.count}}"`)
	// On a slow machine the burst can outlast the delay, so retry with a longer one.
	for delay := 500 * time.Millisecond; ; delay *= 2 {
		var ids []string
		firstDue := time.Now().Add(delay)
		for version := 1; version <= 3; version++ {
			ids = append(ids, r.send(t, s, receiver, map[string]any{"key": fmt.Sprint(delay, version), "recipient": delay.String(),
				"version": version, "send_at": time.Now().Add(delay), "data": map[string]int{"count": version}}))
		}
		if time.Now().Before(firstDue) {
			wantRecipeResults(t, s, ids, "suppressed stale", "suppressed stale", "sent")
			receiver.wantLog(t, "3")
			return
		}
		s.awaitFinished(ids)
		receiver.takeLog()
	}
}

func TestRecipes_SendOnceEver(t *testing.T) {
	t.Parallel()
	r := readRecipe(t, "Send once ever")
	s, receiver := startPlainType(t, "welcome", "", "Welcome")
	send := func(key, want string) {
		t.Helper()
		wantRecipeResults(t, s, []string{r.send(t, s, receiver, map[string]any{"key": key})}, want)
	}
	r.send(t, s, receiver, map[string]any{"key": "cancelled", "send_at": time.Now().Add(time.Hour)})
	mustPostJSON[struct{}](t, s.url()+"/v1/cancellations", `{"key": "cancelled"}`)
	send("first", "sent")
	send("second", "suppressed stale")
	mustPostJSON[struct{}](t, s.url()+"/v1/erasures", `{"recipient": "u_42"}`)
	s.kill() // loses the claims and caps
	s.start()
	send("third", "suppressed stale")
	receiver.wantLog(t, `"Welcome"`)
}

func TestRecipes_ChatWebhooks(t *testing.T) {
	t.Parallel()
	r := decodeRecipe(t, readExampleRequest(t, "slack"))
	chat := startLoggingReceiver(t, func(w http.ResponseWriter, h http.Header, body string) string {
		if token := h.Get("Authorization"); strings.Contains(body, "archived") {
			fmt.Fprintf(w, `{"ok":false,"error":"is_archived","token":%q}`, token)
		} else {
			fmt.Fprintf(w, `{"ok":%t}`, token == "Bearer xoxb-test-token")
		}
		return body
	})
	s := newExampleServer(t, "slack", "WEBHOOK_SECRET="+ownReceiverSecret, "SLACK_TOKEN=xoxb-test-token")
	s.replaceInFile(t, configName, "https://slack.com", chat.URL)
	s.replaceInFile(t, configName, "    slack:\n", "    slack:\n      allow_private: true\n")
	s.start()
	wantRecipeResults(t, s, []string{r.send(t, s, chat, nil)}, "sent")
	chat.wantLog(t, `{"channel":"C0123456789","mrkdwn":false,"text":"New ticket: &lt;!channel&gt; Q&amp;A"}`)

	failed := []string{r.send(t, s, chat, map[string]any{"key": "other", "data": map[string]string{"title": "archived"}})}
	wantRecipeResults(t, s, failed, "rejected refused")
	status := func() string { return s.awaitFinished(failed)[0].Deliveries[0].Attempts[0].ProviderStatus }
	if got, want := status(), `200 {"ok":false,"error":"is_archived","token":"…"}`; got != want {
		t.Errorf("got the status %s, want %s", got, want)
	}
	mustPostJSON[struct{}](t, s.url()+"/v1/erasures", `{"recipient": "support"}`)
	if got := status(); strings.Contains(got, "is_archived") {
		t.Errorf("after erasure, got the status %s", got)
	}
	if log := s.readLog(); strings.Contains(log, "xoxb") {
		t.Errorf("the log contains the token:\n%s", log)
	}
}

func TestRecipes_LiveActivity(t *testing.T) {
	requireFullRun(t)
	t.Parallel()
	const update = "notifier send -type order_progress -recipient u_42 -entity order-42 -wait 10s "
	example := absoluteRepoPath(t, "examples/live-activity")
	startToken := " -to apns=" + strings.Repeat("1", 64)
	activityToken := " -to apns=" + strings.Repeat("2", 64)
	startInstallation(t).runExamples(t, []shellExample{{
		commands: []string{
			"cp -R '" + example + "/policies' '" + example + "/templates' .",
			reloadCommand,
			"notifier send -type order_start -recipient u_42 -key order-42/start -data id=42 -wait 10s" + startToken,
			update + "-key order-42/progress/1 -version 1 -data event=update -data status=cooking -data minutes:=20" + activityToken,
			update + "-key order-42/progress/2 -version 2 -data event=end -data status=delivered -data minutes:=0" + activityToken,
			"curl 'http://127.0.0.1:2080/_simulate/inbox?type=order_progress'",
		},
		output: `"live_activity":{"event":"end","content_state":{"minutes":0,"status":"delivered"}}`,
	}})
}
