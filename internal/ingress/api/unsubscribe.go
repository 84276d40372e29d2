package api

import (
	"log/slog"
	"net/http"
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/unsubscribepage"
)

// Unsubscriber resolves the unsubscribe links in emails. link is the part of the path after
// notifier.UnsubscribePath. An invalid link returns a *notifier.Error with CodeNotFound.
type Unsubscriber interface {
	// Unsubscription returns the suppression that a link would create, without storing it.
	Unsubscription(link string) (notifier.Suppression, error)
	// Unsubscribe stores the suppression. how is the unsubscribe method, kept as evidence. It is idempotent.
	Unsubscribe(link, how string) (notifier.Suppression, error)
	// UnsubscribePage returns the wording of the link's page for an Accept-Language header.
	UnsubscribePage(acceptLanguage string) unsubscribepage.Page
}

// maxForm is the size limit of an unsubscribe request body, in bytes.
const maxForm = 8 << 10

// Unsubscribe methods, as stored in the suppression's evidence.
const (
	byOneClick = "by one-click POST"
	byPage     = "by the button of its page"
	// pageField is the form field that identifies a POST from the confirmation page.
	pageField = "from"
)

// serveUnsubscribe serves unsubscribe links. Only a POST unsubscribes, either from a mailbox
// provider (RFC 8058 section 3.2) or from the confirmation page. A GET only shows that page,
// because email scanners fetch every link. The link itself authorizes both requests.
func (h *handler) serveUnsubscribe(w *recorder, r *http.Request) error {
	link := strings.TrimPrefix(r.URL.Path, notifier.UnsubscribePath)
	var s notifier.Suppression
	var err error
	v := viewConfirm
	if r.Method == http.MethodPost {
		var how string
		if how, err = h.readUnsubscribeMethod(w, r); err == nil {
			v = viewDone
			s, err = h.cfg.Links.Unsubscribe(link, how)
		}
	} else {
		s, err = h.cfg.Links.Unsubscription(link)
	}
	if err != nil {
		return h.writeUnsubscribeError(w, r, err)
	}
	return h.writePage(w, r, http.StatusOK, v, maskMailbox(s.Address.Value))
}

// maskMailbox hides most of the local part, so that the recipient can recognize the address
// but the page does not disclose it.
func maskMailbox(mailbox string) string {
	at := strings.LastIndexByte(mailbox, '@')
	if at < 1 {
		return notifier.Redact(mailbox)
	}
	return mailbox[:1] + "…" + mailbox[at:]
}

// writeUnsubscribeError reports invalid links and server errors as HTML pages, because recipients
// open the link in a browser. It returns other errors to the caller.
func (h *handler) writeUnsubscribeError(w *recorder, r *http.Request, err error) error {
	e := calls.PublicError(err)
	status, _ := calls.StatusOf(e.Code)
	if status < http.StatusInternalServerError {
		if e.Code == notifier.CodeNotFound {
			return h.writePage(w, r, status, viewInvalidLink, "")
		}
		return err
	}
	h.log.LogAttrs(r.Context(), calls.LogLevel(e.Code), "unsubscribe", slog.String("code", string(e.Code)), slog.Any("error", err))
	h.svc.RecordFailure(calls.SourceUnsubscribe, err)
	// Unsubscribing is idempotent, so the mailbox provider can safely retry.
	w.Header().Set("Retry-After", "60")
	return h.writePage(w, r, http.StatusServiceUnavailable, viewUnavailable, "")
}

// readUnsubscribeMethod reads the body and returns byPage or byOneClick. It accepts any
// content, so that a nonstandard POST from a mailbox provider still unsubscribes the
// recipient.
func (h *handler) readUnsubscribeMethod(w *recorder, r *http.Request) (how string, err error) {
	body, err := h.readBody(w, r, maxForm)
	if err != nil {
		return "", err
	}
	// Like a receipt, an unsubscribe may never be repeated, so it must not compete with the sends that a stall holds.
	if err := h.acquireCallbackSlot(w, true); err != nil {
		return "", err
	}
	how = byOneClick
	if form, err := url.ParseQuery(string(body)); err == nil && form.Has(pageField) {
		how = byPage
	}
	return how, nil
}
