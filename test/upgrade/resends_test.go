//go:build compat

package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// The expected results of a new message to an address that may have opted out.
const (
	sent    = "sent"
	blocked = "suppressed/suppression"
	held    = "" // it waits for the primary account, so it never reaches the provider
)

// recordedResend is the request that created a stored resend.
type recordedResend struct {
	Original string // a name in recording.IDs
	Body     json.RawMessage
}

// checkResendsAndOptOuts checks a ledger with resends, usage, a restore pause and opt-outs that have no stored message.
func (o *opened) checkResendsAndOptOuts() {
	o.compareViewsAndReplay()
	o.compareEvents("", o.Events)
	o.compareSearches()
	for name, r := range o.Resends {
		o.compareJSON("replay of "+name, o.IDs[name], o.resend(http.StatusOK, r.Original, string(r.Body))["id"])
	}
	o.resend(http.StatusConflict, "erased", `{"key": "new"}`)

	// The restore pause holds claim_first, and earlier send_first messages unless they are urgent or short-lived secrets.
	// The stored code lives for 50 years.
	o.resumeMatching(func(p map[string]any) bool { return p["cause"] == "operator" })
	want := []string{"in_flight@example.com", "urgent@example.com", "after_restore@example.com"}
	o.awaitAddresses(want)
	o.resumeMatching(func(p map[string]any) bool { return p["cause"] == "ledger_rewound" })
	o.resend(http.StatusAccepted, "invoice", `{"key": "new", "address": "accountant@example.com"}`)
	want = append(want, "before_restore@example.com", "invoice@example.com", "accountant@example.com", o.Numbers["waiting"], o.Numbers["redriven"], o.Numbers["code"])
	o.awaitAddresses(want)
	for _, address := range []string{"invoice@example.com", "accountant@example.com"} {
		if email := o.provider.email(address); !strings.Contains(email, "Content-Disposition: attachment") {
			o.Errorf("the resend to %s lacks the original's attachment:\n%s", address, email)
		}
	}

	o.checkRetriedCallbacks("late_unsubscribe")
	want = append(want, o.checkRecordedChoices()...)
	o.stop(o.T)
	o.awaitAddresses(want)
}

// resend resends the first delivery of the named notification.
func (o *opened) resend(status int, name, body string) map[string]any {
	o.Helper()
	first := o.getNotification(o.IDs[name])["deliveries"].([]any)[0].(map[string]any)
	return o.expectStatus(status, fmt.Sprint("POST /v1/deliveries/", first["id"], "/resend"), body)
}

func (o *opened) lastDelivery(id string) map[string]any {
	o.Helper()
	deliveries := o.getNotification(id)["deliveries"].([]any)
	return deliveries[len(deliveries)-1].(map[string]any)
}

// checkRecordedChoices sends to each address that has a recorded choice, and returns the addresses that must get a message.
func (o *opened) checkRecordedChoices() (reached []string) {
	for i, step := range []struct{ reply, name, typ, tenant, want string }{
		{"", "backups_only", "fx_sms_diverted", "shop", held},
		{"", "unsubscribed", "fx_news_diverted", "shop", held},
		{"", "stopped", "fx_sms", "shop", blocked},
		{"", "stopped", "fx_code", "shop", blocked},
		{"", "stopped", "fx_sms", "desk", blocked},
		{"", "stopped_again", "fx_sms", "shop", blocked},
		{"", "trunk_prefix", "fx_sms", "shop", blocked},
		{"", "except_codes", "fx_sms", "shop", blocked},
		{"", "except_codes", "fx_code", "shop", sent},
		{"", "removed", "fx_sms", "blog", blocked},
		{"", "removed", "fx_sms", "shop", sent},
		{"", "started", "fx_sms", "shop", sent},
		{"", "backups_only", "fx_sms", "shop", sent},
		{"", "resubscribed", "fx_news_diverted", "shop", sent},
		{"", "via_backup", "fx_sms_diverted", "shop", sent},
		{"START", "stopped", "fx_sms", "shop", sent},
		{"START", "two_tenants", "fx_sms", "blog", sent},
		{"START", "taken_over", "fx_sms", "shop", blocked},
		{"STOP", "new_stop", "fx_sms", "shop", blocked},
	} {
		address, isNumber := o.Numbers[step.name]
		to := fmt.Sprintf(`{"sms": [{"number": %q}]}`, address)
		if !isNumber {
			address = step.name + "@example.com"
			to = fmt.Sprintf(`{"email": [{"address": %q}]}`, address)
		}
		if step.reply != "" {
			o.postIncomingSMS(incomingSMS{From: address, Body: step.reply, SID: 100 + i})
		}
		o.key = step.tenant
		body := fmt.Sprintf(`{"key": "choice-%d", "type": %q, "recipient": "choice-%[1]d", "to": %[3]s, "data": {"n": "1"}}`, i, step.typ, to)
		id := o.expectStatus(http.StatusAccepted, "POST /v1/notifications", body)["id"].(string)
		o.Logf("%s: %+v", id, step)
		if step.want != held {
			o.awaitDeliveries(id, step.want)
		}
		if step.want == sent {
			reached = append(reached, address)
		}
	}
	return reached
}
