//go:build compat

package upgrade

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// recordedStatus is a status callback of Twilio, and the URL that the release sent with the SMS.
type recordedStatus struct {
	URL  string
	Form url.Values
}

// checkDoubtfulAddresses checks a ledger with addresses that failed without being proven invalid, providers'
// explanations, and deliveries that were leased ahead of a rate limit when the node was killed.
func (o *opened) checkDoubtfulAddresses() {
	o.compareResponses(o.Responses)
	o.compareEvents("", o.Events)
	o.compareSearches()
	want := o.awaitStoredSent("leased_claim", "leased_send")
	o.checkCallbacksChangeNothing()
	o.postStatus("awaits_receipt")
	o.awaitDeliveries(o.IDs["awaits_receipt"], "delivered")
	o.awaitAddresses(want)

	want = slices.Concat(want, o.resumeWaitingMessages(), o.reachDoubtfulAddresses())
	o.checkAddressesStayBlocked()
	o.serveNewProject()
	want = append(want, o.sendHello()...)
	o.stop(o.T)
	o.awaitAddresses(want)
}

// awaitStoredSent waits until the named notifications are sent, and returns their addresses.
func (o *opened) awaitStoredSent(names ...string) (reached []string) {
	o.Helper()
	for _, name := range names {
		o.awaitDeliveries(o.IDs[name], sent)
		reached = append(reached, o.Addresses[name])
	}
	return reached
}

// postStatus posts a recorded status callback. Like Twilio, it omits the URL's fragment.
func (o *opened) postStatus(name string) {
	o.Helper()
	status := o.Statuses[name]
	target, err := url.Parse(status.URL)
	must(o.T, err)
	o.postTwilioForm(target.RequestURI(), status.Form)
}

// checkCallbacksChangeNothing replays the recorded requests, resend, status callbacks and bounces.
func (o *opened) checkCallbacksChangeNothing() {
	for name, body := range o.Requests {
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
	}
	for name, r := range o.Resends {
		o.compareJSON("replay of "+name, o.IDs[name], o.resend(http.StatusOK, r.Original, string(r.Body))["id"])
	}
	o.postStatus("phone_off")
	o.postStatus("mistyped")
	for _, bounce := range o.Bounces {
		report := request{Body: bounce, Sign: "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"}
		o.postCallback("/v1/receipts/email.main", string(bounce), report.signedHeaders(o.T)...)
	}
	for _, response := range o.Responses {
		delete(response, "repeats") // it counts the replays
	}
	o.compareResponses(o.Responses)
}

// resumeWaitingMessages ends the pauses. Codes pass a provider's earlier rejection of their numbers, and only the email
// that was accepted before a restore's pause ended is marked as a possible duplicate.
func (o *opened) resumeWaitingMessages() (reached []string) {
	o.endPauses()
	reached = o.awaitStoredSent("code_to_invalid", "code_after_refusal", "trial", "before_resume", "after_resume")
	for name, reason := range map[string]string{"before_resume": "ledger_rewound", "after_resume": ""} {
		attempts := o.lastDelivery(o.IDs[name])["attempts"].([]any)
		o.compareJSON("the last attempt of "+name, map[string]any{"reason": reason}, attempts[len(attempts)-1])
	}
	return reached
}

// reachDoubtfulAddresses sends to addresses that failed but stay valid, by a redrive, a resend and a new message.
func (o *opened) reachDoubtfulAddresses() (reached []string) {
	for _, r := range o.Redrives {
		o.compareJSON(fmt.Sprint("redrive ", r.Body), r.Response, o.postJSON(http.StatusOK, "/v1/redrives", r.Body))
	}
	o.awaitDeliveries(o.IDs["wrong_project"], "rejected/forbidden_address", sent)
	resent := o.resend(http.StatusAccepted, "phone_off", `{"key": "new"}`)
	o.awaitDeliveries(resent["id"].(string), sent)
	o.resend(http.StatusConflict, "explained", `{"key": "new"}`)
	o.sendToStoredAddress("full_mailbox", "fx_urgent", sent)
	return []string{o.Addresses["wrong_project"], o.Addresses["phone_off"], o.Addresses["full_mailbox"]}
}

// checkAddressesStayBlocked checks that the stored suppressions and a full cap still apply.
func (o *opened) checkAddressesStayBlocked() {
	o.sendToStoredAddress("invalid", "fx_sms", blocked)
	o.sendToStoredAddress("refused_sms", "fx_sms", blocked)
	o.sendToStoredAddress("listed", "fx_code", blocked)
	o.sendToStoredAddress("stopped_code", "fx_code", blocked)
	o.sendToStoredAddress("dead_mailbox", "fx_urgent", blocked)
	o.sendToStoredAddress("uninstalled", "fx_push", blocked)
	o.sendToStoredAddress("storm_1", "fx_capped", "suppressed/capped")
}

// sendToStoredAddress sends a new message to the address of a stored one, and waits for its result.
func (o *opened) sendToStoredAddress(name, typ, want string) {
	o.Helper()
	address := o.Addresses[name]
	to := fmt.Sprintf(`{"email": %q}`, address)
	if device, ok := strings.CutPrefix(address, "fcm:"); ok {
		to = fmt.Sprintf(`{"fcm": [{"token": "made-up-device-token:APA91b_%s"}]}`, device)
	} else if strings.HasPrefix(address, "+") {
		to = fmt.Sprintf(`{"sms": [{"number": %q}]}`, address)
	}
	o.sendNew(typ, to, want)
}

// serveNewProject replaces the server with one that runs the files of "init -smtp" on a new ledger.
func (o *opened) serveNewProject() {
	o.stop(o.T)
	dir := o.release.copyConfig(o.T, "project")
	config := filepath.Join(dir, "notifier.yaml")
	b, err := os.ReadFile(config)
	must(o.T, err)
	must(o.T, os.WriteFile(config, []byte(strings.Replace(string(b), ":8080", ":0", 1)), 0o600))
	must(o.T, os.WriteFile(filepath.Join(dir, "smtp.secret"), []byte("smtp://"+o.provider.mail.Addr().String()), 0o600))
	o.service = startServer(o.T, dir, nil, "-migrate")
}
