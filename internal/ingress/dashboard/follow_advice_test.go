package dashboard_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/server/config"
)

const (
	sendFirstLine  = "order: send_first\n"
	claimFirstLine = "order: claim_first\n"
)

// incident is a service with one type, on which a test follows a page's advice and then checks who received a message.
type incident struct {
	*running
	t         *testing.T
	site      *site
	providers *simulate.Server
	channel   string
}

func startIncident(t *testing.T, channel, policy string) *incident {
	t.Helper()
	dir := t.TempDir()
	providers, text := startSimulator(t, dir)
	s := &running{url: runService(t, loadProject(t, dir, config.FileName, fstest.MapFS{
		config.FileName:               {Data: []byte(text + "\napi_keys:\n" + apiKeyConfigLine("on-call", apiKey, "send, read, operate"))},
		"policies/note.yaml":          {Data: []byte("expires_after: 1h\nchannels: [" + channel + "]\n" + policy)},
		"templates/note/email.yaml":   {Data: []byte("subject: Hi\ntext: Hello")},
		"templates/note/push.yaml":    {Data: []byte("title: Hi\nbody: Hello")},
		"templates/note/webhook.yaml": {Data: []byte("body: Hello")},
	}))}
	return &incident{running: s, t: t, site: s.signIn(t), providers: providers, channel: channel}
}

func (in *incident) addressOf(recipient string) string {
	switch in.channel {
	case "apns":
		return fmt.Sprintf("%064x", recipient)
	case "expo":
		return fmt.Sprintf("ExponentPushToken[%022x]", recipient)
	case "webhook":
		return in.providers.HTTPURL() + "/hooks/" + recipient
	}
	return recipient + "@example.com"
}

func (in *incident) post(path, body string, out any) {
	in.t.Helper()
	if status := in.callAPI(in.t, apiKey, http.MethodPost, path, body, out); status >= http.StatusMultipleChoices {
		in.t.Fatalf("%s: got status %d", path, status)
	}
}

// send submits a notification, and returns the path of its page.
func (in *incident) send(recipient string) string {
	in.t.Helper()
	var n notifier.Notification
	const body = `{"type": "note", "key": %q, "recipient": %q, "to": {%q: %q}}`
	in.post("/v1/notifications", fmt.Sprintf(body, rand.Text(), recipient, in.channel, in.addressOf(recipient)), &n)
	return "/notifications/" + n.ID.String()
}

func (in *incident) optOut(recipient string) {
	in.t.Helper()
	in.post("/v1/suppressions", fmt.Sprintf(`{"recipient": %q, "cause": "unsubscribe"}`, recipient), nil)
}

func (in *incident) awaitAdvice(path, advice string) {
	in.t.Helper()
	var text string
	eventually(in.t, func() bool {
		text = in.site.get(in.t, path).text("main")
		return strings.Contains(text, advice)
	}, func() string { return fmt.Sprintf("%q is in %s", advice, text) })
}

// submit submits the first form of a page whose name contains action.
func (in *incident) submit(path, action string, fields url.Values) {
	in.t.Helper()
	name := findFormName(in.t, in.site.get(in.t, path), action)
	in.site.submitForm(in.t, path, name, fields).wantText(in.t, http.StatusOK)
}

// wantReceived waits until all deliveries have finished, and compares the recipients of all messages that have arrived.
func (in *incident) wantReceived(recipients ...string) {
	in.t.Helper()
	eventually(in.t, func() bool {
		var open struct{ Notifications []notifier.Notification }
		status := in.callAPI(in.t, apiKey, http.MethodGet, "/v1/notifications?state=pending,sending", "", &open)
		return status == http.StatusOK && len(open.Notifications) == 0
	}, func() string { return "all deliveries have finished" })
	want := map[string]int{}
	for _, recipient := range recipients {
		want[filepath.Base(in.addressOf(recipient))]++
	}
	got := map[string]int{}
	for _, e := range in.providers.Effects() {
		if e.TookEffect {
			got[filepath.Base(e.Address)]++
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		in.t.Fatalf("messages by address (-want +got):\n%s", diff)
	}
}

func TestAdvice_RedriveAfterTheRepair(t *testing.T) {
	t.Parallel()
	const oneAttempt = sendFirstLine + "retry: {max_attempts: 1}"
	status := func(code int, reason string) simulate.Fault {
		return simulate.Fault{Kind: simulate.FaultStatus, Status: code, Reason: reason}
	}
	receipt := func(reason string) simulate.Fault { return simulate.Fault{Kind: simulate.FaultReceipt, Reason: reason} }
	for name, tc := range map[string]struct {
		channel, policy string
		fault           simulate.Fault
		advice, action  string
	}{
		"dead email":            {"email", oneAttempt, status(451, ""), "fix the cause of the failed attempts, then redrive", "redrive"},
		"unknown email":         {"email", claimFirstLine, simulate.Fault{Kind: simulate.FaultCloseAfterDot}, "search the provider's log", "resolve"},
		"dead webhook":          {"webhook", oneAttempt, status(400, ""), "redrive when the receiver works again", "redrive"},
		"refused webhook":       {"webhook", claimFirstLine, status(403, ""), "with the receiver's owner, then redrive", "resolve"},
		"unknown webhook":       {"webhook", claimFirstLine, status(500, ""), "search their log for the webhook-id", "resolve"},
		"webhook unknowns used": {"webhook", sendFirstLine + "retry: {max_unknown: 1}", status(500, ""), "then redrive or resolve", "redrive"},
		"unknown push":          {"apns", claimFirstLine, simulate.Fault{Kind: simulate.FaultDropReply}, "also redrive it", "resolve"},
		"wrong topic":           {"apns", claimFirstLine, status(400, "DeviceTokenNotForTopic"), "keep the address, and check the account", "redrive"},
		"Expo key":              {"expo", oneAttempt, receipt("InvalidCredentials"), "replace the key at Expo, then redrive", "redrive"},
		"Expo rate limit":       {"expo", claimFirstLine, receipt("MessageRateExceeded"), "redrive if the push still matters", "resolve"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in := startIncident(t, tc.channel, tc.policy)
			in.send("delivered")
			in.wantReceived("delivered")
			tc.fault.Channel = tc.channel
			tc.fault.Effect = new(false)
			tc.fault.Times = 2
			in.providers.SetFaults([]simulate.Fault{tc.fault})
			var pages []string
			for _, recipient := range []string{"ann", "left"} {
				pages = append(pages, in.send(recipient))
				in.wantReceived("delivered")
			}
			in.optOut("left")
			for _, page := range pages {
				in.awaitAdvice(page, tc.advice)
				in.submit(page, tc.action, url.Values{"found": {"again"}, "force": {"yes"}})
			}
			in.wantReceived("delivered", "ann")
		})
	}
}

func TestAdvice_RemoveTheBlockThenRedrive(t *testing.T) {
	t.Parallel()
	in := startIncident(t, "email", claimFirstLine)
	in.post("/v1/suppressions", `{"recipient": "ann"}`, nil)
	page := in.send("ann")
	in.awaitAdvice(page, "remove the block, then redrive")
	in.submit(in.site.get(t, page).link("View the suppression"), "remove", url.Values{"why": {"mistake"}})
	in.awaitAdvice(page, "redrive it if the message is still wanted")
	in.wantReceived()
	in.submit(page, "redrive", nil)
	in.wantReceived("ann")
}

func TestAdvice_RedriveCannotExceedACap(t *testing.T) {
	t.Parallel()
	in := startIncident(t, "email", sendFirstLine+"caps: [{name: one, limit: 1, window: 1h}]")
	in.send("ann")
	in.wantReceived("ann")
	page := in.send("ann")
	in.awaitAdvice(page, "redrive it once the cap has room")
	in.submit(page, "redrive", nil)
	in.wantReceived("ann")
}

func TestAdvice_Resume(t *testing.T) {
	t.Parallel()
	in := startIncident(t, "email", claimFirstLine)
	in.post("/v1/pauses", `{"type": "note"}`, nil)
	in.send("left")
	in.awaitAdvice(in.send("ann"), "resume it on the Pauses page")
	in.optOut("left")
	in.submit("/pauses", "resume", nil)
	in.wantReceived("ann")
}

func TestAdvice_SubmitAnHourlyGroupAgain(t *testing.T) {
	t.Parallel()
	in := startIncident(t, "email", sendFirstLine)
	in.providers.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultStatus, Status: 554, Reason: "5.7.1 Refused", Times: 1}})
	in.send("ann")
	in.wantReceived()
	in.send("delivered")
	in.awaitAdvice("/attention?by=hour", "Review")
	group := in.site.get(t, "/attention?by=hour").link("Review")
	form := in.site.fillForm(t, group, "", url.Values{"act": {"redrive"}, "why": {"repaired"}}).values
	for range 2 {
		if got := in.site.do(t, http.MethodPost, group, form); got.Code != http.StatusSeeOther {
			t.Fatalf("got status %d", got.Code)
		}
		in.wantReceived("delivered", "ann")
	}
}

func TestAdvice_SignInNamesTheRequiredFlags(t *testing.T) {
	t.Parallel()
	s := newSite(configWithKey(newFake(t), calls.Key{Name: "sam"}))
	s.get(t, "/sign-in").wantText(t, http.StatusOK, "notifier keys add -name NAME -scopes support")
}

func TestAdvice_ReleaseHeldDeliveries(t *testing.T) {
	t.Parallel()
	in := startIncident(t, "email", claimFirstLine+"caps: [{name: one, scope: tenant, limit: 1, window: 1h, then: pause}]")
	in.send("delivered")
	in.wantReceived("delivered")
	in.send("ann")
	in.send("left")
	in.optOut("left")
	var active struct{ Pauses []notifier.Pause }
	eventually(t, func() bool {
		in.callAPI(t, apiKey, http.MethodGet, "/v1/pauses", "", &active)
		return len(active.Pauses) > 0
	}, func() string { return "the cap has paused the type" })
	page := "/pauses?id=" + active.Pauses[0].ID
	in.awaitAdvice(page, "Check whether these messages are intended")
	in.submit(page, "resume", url.Values{"why": {"intended"}})
	in.wantReceived("delivered", "ann")
}
