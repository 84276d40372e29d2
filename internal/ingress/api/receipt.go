package api

import (
	"bytes"
	"context"
	"net/http"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

// Receiver processes provider callbacks. account has the form "sms.main", and url is
// the callback URL given to the provider. An invalid signature yields a
// *notifier.Error with CodeUnauthenticated. A nil error means that the receipts are
// durable, because providers do not resend an acknowledged callback.
type Receiver interface {
	Receive(ctx context.Context, account, url string, header http.Header, body []byte) error
}

const receiptPath = "/v1/receipts/"

const twilioSignatureHeader = "X-Twilio-Signature"

// maxEmailReceiptBytes allows for SendGrid, which posts a batch when it reaches 768 KB.
const maxEmailReceiptBytes = 1 << 20

// ReceiptURL returns the callback URL of an account on the server at publicURL.
func ReceiptURL(publicURL string, channel notifier.Channel, account string) string {
	return publicURL + receiptPath + string(channel) + "." + account
}

// receiptEndpoint returns the route for an account's receipts. Some SMS gateways send them by GET.
func receiptEndpoint(account string) endpoint {
	methods := http.MethodPost
	if channel, _, ok := strings.Cut(account, "."); ok && channeltable.Rows[notifier.Channel(channel)].ReceiptsByGET {
		methods = http.MethodGet + ", " + http.MethodPost
	}
	return endpoint{receiptPath + "{account}", methods, (*handler).serveReceipt, false}
}

// serveReceipt serves /v1/receipts/{account}. The request is in the provider's format
// and is authenticated by the account's channel, so it needs no API key and may use a
// public Host header.
func (h *handler) serveReceipt(w *recorder, r *http.Request) error {
	account, limit := strings.TrimPrefix(r.URL.Path, receiptPath), maxBodyBytes
	if strings.HasPrefix(account, string(notifier.ChannelEmail)+".") {
		limit = maxEmailReceiptBytes
	}
	var body []byte
	if r.Method == http.MethodPost {
		var err error
		if body, err = h.readBody(w, r, limit); err != nil {
			return err
		}
	}
	if err := h.acquireCallbackSlot(w, isSMSReply(r.Header, body)); err != nil {
		return err
	}
	if err := h.cfg.Receiver.Receive(r.Context(), account, h.cfg.PublicURL+r.URL.RequestURI(), r.Header, body); err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "no-store")
	if r.Header.Get(twilioSignatureHeader) != "" && !r.URL.Query().Has("delivery") {
		// This is an incoming message, for which Twilio expects TwiML. An empty document sends no reply.
		writeResponse(w, http.StatusOK, "text/xml", []byte("<Response/>"))
		return nil
	}
	w.Header().Set("Content-Length", "0") // for discardUnreadBody, because the body of a GET request is not read
	w.WriteHeader(http.StatusOK)
	return nil
}

// isSMSReply reports whether a callback, not yet authenticated, looks like an incoming message from Twilio, the only
// provider whose replies are accepted. The URL does not show that, because a gateway account that sends through Twilio,
// as for WhatsApp, gets signed receipts without a delivery parameter.
func isSMSReply(header http.Header, form []byte) bool {
	return header.Get(twilioSignatureHeader) != "" && bytes.Contains(form, []byte("SmsStatus=received"))
}
