package sms_test

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// callbackIn returns the callback URL in a form or JSON body.
func callbackIn(t *testing.T, body string) string {
	t.Helper()
	decoded, _ := url.QueryUnescape(body)
	found := regexp.MustCompile(regexp.QuoteMeta(receiptBase) + `[^&"]*`).FindString(decoded)
	if found == "" {
		t.Fatalf("no callback URL in %s", body)
	}
	return found
}

func callbackFor(t *testing.T, gateway string, d *notifier.Delivery) string {
	t.Helper()
	endpoint, requests := startGateway(t, 200, "{}")
	sendAttempt(t, openSigning(t, gatewayAccount(gateway, endpoint)), d, 1)
	return callbackIn(t, (<-requests).body)
}

func TestGateway_Receipts(t *testing.T) {
	t.Parallel()
	d := newDelivery(t, "+15555550123", "Hi")
	ref := "client-ref=" + d.ID.String()
	delivered := notifier.Receipt{State: notifier.StateDelivered, ProviderStatus: "delivered"}
	failed := func(reason notifier.Reason, cause notifier.SuppressionCause, status, id string) notifier.Receipt {
		return notifier.Receipt{State: notifier.StateRejected, Reason: reason, Cause: cause, ProviderStatus: status, ProviderID: id}
	}
	unreachable := func(status, id string) notifier.Receipt {
		r := failed(notifier.ReasonRefused, "", status, id)
		r.Unreachable = true
		return r
	}
	for _, test := range []struct {
		gateway, query, body string
		want                 notifier.Receipt
	}{
		{"vonage", "&" + ref + "&status=delivered&err-code=0&messageId=A", "", notifier.Receipt{State: notifier.StateDelivered, ProviderStatus: "delivered", Part: "A"}},
		{"vonage", "?" + ref + "&status=delivered", "", delivered},
		{"vonage", "", ref + "&a=%zz&status=delivered\n", delivered},
		{"vonage", "", `{"client-ref":"` + d.ID.String() + `","status":"delivered"}`, delivered},
		{"vonage", "", ref + "&status=buffered", notifier.Receipt{State: notifier.StateSent, ProviderStatus: "buffered"}},
		{"vonage", "", ref + "&status=unknown&err-code=3", notifier.Receipt{State: notifier.StateSent, ProviderStatus: "unknown"}},
		{"vonage", "", ref + "&status=expired&err-code=2", unreachable("expired 2", "")},
		{"vonage", "", ref + "&status=expired&err-code=1", unreachable("expired 1", "")},
		{"vonage", "", ref + "&status=failed&err-code=7", unreachable("failed 7", "")},
		{"vonage", "", ref + "&status=failed&err-code=6", failed(notifier.ReasonRefused, "", "failed 6", "")},
		{"vonage", "", ref + "&status=failed&err-code=3", failed(notifier.ReasonInvalidAddress, "", "failed 3", "")},
		{"vonage", "", ref + "&status=rejected&err-code=9", failed(notifier.ReasonInvalidAddress, notifier.CauseStop, "rejected 9", "")},
		{"telnyx", "", `{"data":{"payload":{"id":"m1","to":[{"status":"sending_failed"}],"errors":[{"code":"40300"}]}}}`,
			failed(notifier.ReasonInvalidAddress, notifier.CauseStop, "sending_failed 40300", "m1")},
		{"telnyx", "", `{"data":{"payload":{"id":"m1","to":[{"status":"delivery_failed"}],"errors":[{"code":"40012"}]}}}`,
			unreachable("delivery_failed 40012", "m1")},
		{"telnyx", "", `{"data":{"payload":{"id":"m1","to":[{"status":"delivered"},{"status":"delivery_failed"}],"errors":[]}}}`,
			failed(notifier.ReasonRefused, "", "delivered,delivery_failed", "m1")},
		{"testdata/acme.yaml", "", "state=FAILED", failed(notifier.ReasonRefused, "", "FAILED", "")},
		{"testdata/acme.yaml", "&state=delivered", "", delivered},
	} {
		// The receipt arrives after the credentials were rotated.
		rotated := gatewayAccount(test.gateway, "http://127.0.0.1:1")
		for name := range *rotated.Vars {
			(*rotated.Vars)[name] = "rotated"
		}
		got, err := openSigning(t, rotated).Receipts(callbackFor(t, test.gateway, d)+test.query, nil, []byte(test.body))
		test.want.Delivery = d.ID
		if diff := cmp.Diff([]notifier.Receipt{test.want}, got); diff != "" || err != nil {
			t.Errorf("%s %s%s: %v (-want +got):\n%s", test.gateway, test.query, test.body, err, diff)
		}
	}
}

func TestGateway_RejectedReceipts(t *testing.T) {
	t.Parallel()
	const acme = "testdata/acme.yaml"
	d := newDelivery(t, "+15555550123", "Hi")
	other := notifier.DeliveryID{Notification: d.ID.Notification, Ordinal: 3}.String()
	signed, vonage := callbackFor(t, acme, d), callbackFor(t, "vonage", d)
	account := gatewayAccount(acme, "http://127.0.0.1:1")
	s, otherLedger := openSigning(t, account), openSigning(t, account)
	otherLedger.SetReceiptSecret([]byte("another secret"))
	unsigned := openWithConfig(t, account)
	account.ReceiptURL = receiptBase + "2"
	check := func(name string, want notifier.Code) func([]notifier.Receipt, error) {
		return func(got []notifier.Receipt, err error) {
			if e, ok := errors.AsType[*notifier.Error](err); !ok || e.Code != want || got != nil || strings.Contains(e.Message, signed[len(signed)-16:]) {
				t.Errorf("%s: got %v, %v, want %s", name, got, err, want)
			}
		}
	}
	body, denied := []byte("state=delivered&status=delivered&client-ref="+other), notifier.CodeUnauthenticated
	check("no token", denied)(s.Receipts(receiptBase, nil, body))
	check("short token", denied)(s.Receipts(signed[:len(signed)-1], nil, body))
	check("another delivery", denied)(s.Receipts(strings.Replace(signed, d.ID.String(), other, 1), nil, body))
	check("another reference", denied)(openSigning(t, gatewayAccount("vonage", "http://127.0.0.1:1")).Receipts(vonage, nil, body))
	check("another account", denied)(openSigning(t, account).Receipts(signed, nil, body))
	check("another ledger", denied)(otherLedger.Receipts(signed, nil, body))
	check("no secret", denied)(unsigned.Receipts(signed, nil, body))
	check("no status", notifier.CodeInvalid)(s.Receipts(signed, nil, nil))
}
