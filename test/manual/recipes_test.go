package manual

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// recipe is an example request.
type recipe map[string]any

// readRecipe returns the request in one section of docs/guides/recipes.md.
func readRecipe(t *testing.T, heading string) recipe {
	t.Helper()
	_, request, _ := strings.Cut(sectionOf(t, e2e.ReadManualPage(t, "guides/recipes.md"), heading), "```json\n")
	return decodeRecipe(t, request)
}

// readExampleRequest returns the file request.json of a project under examples/.
func readExampleRequest(t *testing.T, name string) string {
	t.Helper()
	request, err := os.ReadFile(e2e.RepoPath("examples", name, "request.json"))
	e2e.RequireNoError(t, err)
	return string(request)
}

func decodeRecipe(t *testing.T, text string) (r recipe) {
	t.Helper()
	e2e.RequireNoError(t, json.NewDecoder(strings.NewReader(text)).Decode(&r))
	return r
}

// send sends the recipe's request to a receiver, with some fields changed, and returns the notification's ID.
func (r recipe) send(t *testing.T, s *e2e.Server, to *e2e.LoggingReceiver, changes map[string]any) string {
	t.Helper()
	request := maps.Clone(r)
	request["to"] = json.RawMessage(`{"webhook": [{"url": "` + to.URL + `/api"}]}`)
	maps.Copy(request, changes)
	body, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	return e2e.MustPostJSON[notifier.Notification](t, s.URL()+"/v1/notifications", string(body)).ID.String()
}

// startPlainType serves one claim_first webhook type, and a receiver that logs each body.
func startPlainType(t *testing.T, name, policy, body string) (*e2e.Server, *e2e.LoggingReceiver) {
	t.Helper()
	s := e2e.NewServerWithFiles(t, map[string]string{
		e2e.ConfigName:                        "channels: {webhook: {out: {allow_private: true, secrets: {default: [" + e2e.OwnReceiverSecret + "]}}}}",
		"policies/" + name + ".yaml":          "order: claim_first\nchannels: [{channel: webhook}]\n" + policy,
		"templates/" + name + "/webhook.yaml": "body: " + body,
	})
	s.Start()
	return s, e2e.StartLoggingReceiver(t, func(_ http.ResponseWriter, _ http.Header, body string) string { return body })
}

func wantRecipeResults(t *testing.T, s *e2e.Server, ids []string, want ...string) {
	t.Helper()
	var got []string
	for _, n := range s.AwaitFinished(ids) {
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
	n, ok := s.GetNotification(first)
	if !ok || n.Deliveries[0].State != notifier.StatePending || n.Deliveries[0].Reason != notifier.ReasonStale {
		t.Errorf("version 1: got %+v, want a pending delivery with the reason stale", n)
	}
	receiver.WantLog(t, `"11:00"`)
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
			receiver.WantLog(t, "3")
			return
		}
		s.AwaitFinished(ids)
		receiver.TakeLog()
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
	e2e.MustPostJSON[struct{}](t, s.URL()+"/v1/cancellations", `{"key": "cancelled"}`)
	send("first", "sent")
	send("second", "suppressed stale")
	e2e.MustPostJSON[struct{}](t, s.URL()+"/v1/erasures", `{"recipient": "u_42"}`)
	s.Kill() // loses the claims and caps
	s.Start()
	send("third", "suppressed stale")
	receiver.WantLog(t, `"Welcome"`)
}

func TestRecipes_ChatWebhooks(t *testing.T) {
	t.Parallel()
	r := decodeRecipe(t, readExampleRequest(t, "slack"))
	chat := e2e.StartLoggingReceiver(t, func(w http.ResponseWriter, h http.Header, body string) string {
		if token := h.Get("Authorization"); strings.Contains(body, "archived") {
			fmt.Fprintf(w, `{"ok":false,"error":"is_archived","token":%q}`, token)
		} else {
			fmt.Fprintf(w, `{"ok":%t}`, token == "Bearer xoxb-test-token")
		}
		return body
	})
	s := newExampleServer(t, "slack", "WEBHOOK_SECRET="+e2e.OwnReceiverSecret, "SLACK_TOKEN=xoxb-test-token")
	s.ReplaceInFile(t, e2e.ConfigName, "https://slack.com", chat.URL)
	s.ReplaceInFile(t, e2e.ConfigName, "    slack:\n", "    slack:\n      allow_private: true\n")
	s.Start()
	wantRecipeResults(t, s, []string{r.send(t, s, chat, nil)}, "sent")
	chat.WantLog(t, `{"channel":"C0123456789","mrkdwn":false,"text":"New ticket: &lt;!channel&gt; Q&amp;A"}`)

	failed := []string{r.send(t, s, chat, map[string]any{"key": "other", "data": map[string]string{"title": "archived"}})}
	wantRecipeResults(t, s, failed, "rejected refused")
	status := func() string { return s.AwaitFinished(failed)[0].Deliveries[0].Attempts[0].ProviderStatus }
	if got, want := status(), `200 {"ok":false,"error":"is_archived","token":"…"}`; got != want {
		t.Errorf("got the status %s, want %s", got, want)
	}
	e2e.MustPostJSON[struct{}](t, s.URL()+"/v1/erasures", `{"recipient": "support"}`)
	if got := status(); strings.Contains(got, "is_archived") {
		t.Errorf("after erasure, got the status %s", got)
	}
	if log := s.ReadLog(); strings.Contains(log, "xoxb") {
		t.Errorf("the log contains the token:\n%s", log)
	}
}

func TestRecipes_LiveActivity(t *testing.T) {
	e2e.RequireFullRun(t)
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
