package api

import (
	"context"
	"net/http"
	"strings"

	"github.com/notifier/notifier"
)

// Receiver processes provider callbacks. account has the form "sms.main", and url is
// the callback URL given to the provider. An invalid signature yields a
// *notifier.Error with CodeUnauthenticated. A nil error means that the receipts are
// durable, because providers do not resend an acknowledged callback.
type Receiver interface {
	Receive(ctx context.Context, account, url string, header http.Header, body []byte) error
}

const receiptPath = "/v1/receipts/"

// maxEmailReceiptBytes allows for SendGrid, which posts a batch when it reaches 768 KB.
const maxEmailReceiptBytes = 1 << 20

// ReceiptURL returns the callback URL of an account on the server at publicURL.
func ReceiptURL(publicURL string, channel notifier.Channel, account string) string {
	return publicURL + receiptPath + string(channel) + "." + account
}

// postReceipt serves POST /v1/receipts/{account}. The request is in the provider's
// format and is authenticated only by the provider's credentials, so it needs no API
// key and may use a public Host header.
func (h *handler) postReceipt(w *recorder, r *http.Request) error {
	if h.cfg.Receiver == nil {
		return notServedError("this server does not support receipts")
	}
	account, limit := strings.TrimPrefix(r.URL.Path, receiptPath), maxBodyBytes
	if strings.HasPrefix(account, string(notifier.ChannelEmail)+".") {
		limit = maxEmailReceiptBytes
	}
	body, err := h.readBodyAndAcquireSlot(w, r, limit)
	if err != nil {
		return err
	}
	if err := h.cfg.Receiver.Receive(r.Context(), account, h.cfg.PublicURL+r.URL.RequestURI(), r.Header, body); err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(http.StatusOK)
	return nil
}
