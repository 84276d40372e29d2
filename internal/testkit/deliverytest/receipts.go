package deliverytest

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// ReceiptProvider is a provider whose callbacks are JSON receipts with a dummy signature.
type ReceiptProvider struct{ *Provider }

func (ReceiptProvider) Receipts(_ string, h http.Header, body []byte) (all []notifier.Receipt, err error) {
	if h.Get("Signed") == "" {
		return nil, &notifier.Error{Code: notifier.CodeUnauthenticated, Message: "who are you?"}
	}
	return all, json.Unmarshal(body, &all)
}

// WithReceipts configures two accounts that accept receipts. The policies use the first.
func WithReceipts(c *delivery.Config, policies map[string]string) {
	for name, body := range policies {
		policies[name] = strings.Replace(body, "{channel: apns}", "{channel: apns, account: shop}", 1)
	}
	p, _ := c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*Provider)
	c.Accounts[notifier.ChannelAPNs] = map[string]delivery.Account{"shop": {Channel: ReceiptProvider{p}}, "other": {Channel: ReceiptProvider{p}}}
}

// WithEmailNudges sends the type nudge through email.shop, which accepts receipts.
func WithEmailNudges(c *delivery.Config, policies map[string]string) {
	policies["nudge"] = "order: claim_first\nchannels: [{channel: email}]\ndata: {n: {}}\n"
	p, _ := c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*Provider)
	c.Kinds[notifier.ChannelEmail] = FakeKind{notifier.ChannelEmail}
	c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"shop": {Channel: ReceiptProvider{p}}}
}

// NewEmailNudge returns a request for the type that WithEmailNudges configures.
func NewEmailNudge(key string) notifier.Request {
	req := NewRequest("nudge", key)
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: key + "@example.com"}}}
	return req
}

// PostReceipt simulates one provider callback for an account.
func (w *World) PostReceipt(account string, r ...notifier.Receipt) {
	w.T.Helper()
	body, err := json.Marshal(r)
	if err != nil {
		w.T.Fatal(err)
	}
	if err := w.Engine.Receive(w.T.Context(), account, "", http.Header{"Signed": {"yes"}}, body); err != nil {
		w.T.Error(err)
	}
}

// NewReceipt returns a provider's receipt for a delivery.
func NewReceipt(id notifier.DeliveryID, s notifier.State, r notifier.Reason) notifier.Receipt {
	return notifier.Receipt{Delivery: id, State: s, Reason: r, ProviderStatus: "5 " + string(r), ProviderID: "m-1"}
}
