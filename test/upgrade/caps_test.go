//go:build compat

package upgrade

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// incomingSMS is a recipient's reply, as Twilio reports it.
type incomingSMS struct {
	From, Body string
	SID        int
}

// checkCapsAndOptOuts checks a ledger with address, country and tenant caps, cap pauses, STOP and START, removed
// suppressions and a tenant's own account.
func (o *opened) checkCapsAndOptOuts() {
	o.compareViewsAndReplay()
	o.compareResponses(o.Responses)
	o.compareEvents("", o.Events)
	o.checkStoredOptOuts()

	o.resumeMatching(func(p map[string]any) bool { return p["cause"] == "operator" && p["type"] != "fx_reminder" })
	want := []string{"+12025550102", "removed@example.com", "+12025550101", "address@example.com", "+447400123456", "+12025550111",
		"+12025550112", "tenant@example.com", "released_2@example.com", "released_3@example.com", "own_held@example.com"}
	o.awaitAddresses(want)
	for _, scope := range []string{"address", "country", "tenant"} {
		testkit.Eventually(o.T, "the "+scope+" cap allows one of two deliveries", func() bool {
			var outcomes []string
			for _, name := range []string{scope + "_1", scope + "_2"} {
				d := o.getNotification(o.IDs[name])["deliveries"].([]any)[0].(map[string]any)
				outcomes = append(outcomes, fmt.Sprint(d["state"], " ", d["cause"]))
			}
			slices.Sort(outcomes)
			return slices.Equal(outcomes, []string{"sent <nil>", "suppressed " + scope + "_cap"})
		})
	}
	if email := o.provider.email("own_held@example.com"); !strings.Contains(email, "blog@example.com") {
		o.Errorf("the tenant's email did not use its account:\n%s", email)
	}

	o.resumeMatching(func(p map[string]any) bool { return p["type"] == "fx_runaway" })
	want = append(want, "runaway_2@example.com", "runaway_3@example.com")
	o.awaitAddresses(want)
	for _, name := range []string{"reminder", "deferred_2"} {
		o.compareJSON("cancelled "+name, 1.0, o.expectStatus(http.StatusOK, "DELETE /v1/notifications/"+o.IDs[name], "")["cancelled"])
	}
	o.stop(o.T)
	o.awaitAddresses(want)
}

// compareViewsAndReplay compares each tenant's responses with the recorded ones, and replays its requests.
func (o *opened) compareViewsAndReplay() {
	for tenant, view := range o.Views {
		o.key = tenant
		o.compareResponses(view.Responses)
	}
	for name, body := range o.Requests {
		o.key = o.Tenants[name]
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
	}
	o.key = mainTenant
}

// checkRetriedCallbacks checks that the recorded replies and the named receipt change no suppression.
func (o *opened) checkRetriedCallbacks(receipt string) {
	checkUnchanged := func(after string) {
		for _, path := range []string{"/v1/suppressions", "/v1/suppressions?ended=true"} {
			o.compareJSON(path+" after "+after, o.Views[mainTenant].Responses[path], o.expectStatus(http.StatusOK, "GET "+path, ""))
		}
	}
	for _, reply := range o.Replies {
		o.postIncomingSMS(reply)
		checkUnchanged(fmt.Sprint(reply))
	}
	o.postReceipt(receipt)
	checkUnchanged("the unsubscribe")
}

// checkStoredOptOuts checks that retried callbacks change nothing, that only active suppressions apply, and that a new
// START lifts a stored STOP.
func (o *opened) checkStoredOptOuts() {
	o.checkRetriedCallbacks("unsubscribed")

	check := func(name, key, want string) {
		o.awaitDeliveries(o.sendNotification(http.StatusAccepted, o.copyRequest(name, map[string]any{"key": key})), want)
	}
	for _, name := range []string{"stopped", "stopped_again", "unsubscribed"} {
		check(name, "after_"+name, "suppressed/suppression")
	}
	for _, name := range []string{"started", "removed"} {
		check(name, "after_"+name, "sent")
	}
	o.postIncomingSMS(incomingSMS{From: "+12025550101", Body: "START", SID: 9})
	check("stopped", "after_start", "sent")
}

func (o *opened) postIncomingSMS(m incomingSMS) {
	o.Helper()
	o.postIncomingSMSTo("main", "+15005550006", m)
}

func (o *opened) postIncomingSMSTo(account, number string, m incomingSMS) {
	o.Helper()
	form := url.Values{"Body": {m.Body}, "From": {m.From}, "MessageSid": {fmt.Sprintf("SM%032d", m.SID)}, "SmsStatus": {"received"}, "To": {number}}
	o.postTwilioForm("/v1/receipts/sms."+account, form)
}

// postTwilioForm posts a callback with Twilio's signature.
func (o *opened) postTwilioForm(path string, form url.Values) {
	o.Helper()
	mac := hmac.New(sha1.New, []byte("not-a-secret"))
	fmt.Fprint(mac, "https://notify.example.com", path)
	for _, name := range slices.Sorted(maps.Keys(form)) {
		fmt.Fprint(mac, name, form.Get(name))
	}
	o.postCallback(path, form.Encode(),
		"Content-Type", "application/x-www-form-urlencoded", "X-Twilio-Signature", base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}

func (o *opened) resumeMatching(match func(pause map[string]any) bool) {
	for _, p := range o.expectStatus(http.StatusOK, "GET /v1/pauses", "")["pauses"].([]any) {
		if p := p.(map[string]any); match(p) {
			o.expectStatus(http.StatusOK, fmt.Sprint("DELETE /v1/pauses/", p["id"], "?why=checked"), "")
		}
	}
}

// A backup that a release made is served with a restore pause, and its messages are sent once after the resume.
func TestBackup(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		if r.backedUp != nil {
			t.Run(r.name, func(t *testing.T) { checkBackup(t, r) })
		}
	}
}

func checkBackup(t *testing.T, r release) {
	dir := r.copyConfig(t, "config")
	b, err := os.ReadFile(r.file("backup.sqlite"))
	must(t, err)
	file := filepath.Join(dir, "ledger.db")
	must(t, os.WriteFile(file, b, 0o600))
	o := &opened{T: t, release: r, provider: newProvider(t, dir)}
	o.service = startServer(t, dir, ledgerEnv(o.provider, "sqlite:"+file, "memory"))
	o.key = r.key

	o.resumeMatching(func(p map[string]any) bool { return p["cause"] == "operator" })
	left := o.expectStatus(http.StatusOK, "GET /v1/pauses", "")["pauses"]
	o.compareJSON("remaining pauses", []any{map[string]any{"cause": "ledger_rewound", "order": "claim_first"}}, left)
	o.resumeMatching(func(map[string]any) bool { return true })
	o.awaitAddresses(r.backedUp)
}
