package api

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// postNotification serves POST /v1/notifications. All validation precedes Accept, because a stored
// request must never get a 4xx response.
func (h *handler) postNotification(w *recorder, r *http.Request) error {
	who, err := h.authorizeSend(w, r)
	if err != nil {
		return err
	}
	dryRun, err := isDryRun(r)
	if err != nil {
		return err
	}
	w.isSend = !dryRun
	if err := checkJSONContentType(r.Header); err != nil {
		return err
	}
	body, err := h.readBody(w, r, h.svc.SendLimit(who))
	if err != nil {
		return err
	}
	var sendType func() string
	if !dryRun {
		sendType = func() string { return peekType(body) }
	}
	if err := h.acquireSlot(w, h.slots, sendType); err != nil {
		return err
	}
	w.sendBody = body
	start := time.Now()
	if w.data, err = h.svc.ReserveData(r.Context(), body, sendType); err != nil {
		return err
	}
	req, err := readRequest(r, body)
	if err != nil {
		return err
	}
	if dryRun {
		return h.serveDryRun(w, r, who, req)
	}
	acc, err := h.svc.Accept(r.Context(), who, req, start)
	if err != nil {
		return err
	}
	w.data.Release() // before any wait for the outcome
	return h.writeAccepted(w, r, who, acc)
}

func (h *handler) writeAccepted(w *recorder, r *http.Request, who *calls.Caller, acc notifier.Accepted) error {
	h.applyWait(w, r, who, &acc)
	n, err := h.svc.Accepted(r.Context(), who, acc)
	if err != nil {
		return err
	}
	w.Header().Set("Location", "/v1/notifications/"+acc.ID.String())
	status := http.StatusAccepted
	if acc.Replayed {
		w.Header().Set("Idempotent-Replayed", "true")
		status = http.StatusOK
	}
	return writeJSON(w, status, n)
}

// applyWait delays the response as requested by "Prefer: wait". It sets the
// Preference-Applied header only if the request waited.
func (h *handler) applyWait(w http.ResponseWriter, r *http.Request, who *calls.Caller, acc *notifier.Accepted) {
	d, ok := parsePreferWait(r.Header)
	if !ok {
		return
	}
	held := h.svc.AwaitResult(r.Context(), who, acc, d, func() {
		// Extend the server's write timeout to cover the wait. SetWriteDeadline fails only in tests that have
		// no connection.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(d + waitGrace))
	})
	if held {
		w.Header().Set("Preference-Applied", "wait="+strconv.Itoa(int(d/time.Second)))
	}
}

// readRequest decodes a send request, whose idempotency key is in the header or the body.
func readRequest(r *http.Request, body []byte) (notifier.Request, error) {
	header, inHeader, err := calls.HeaderKey(r.Header.Values(calls.KeyHeader))
	if err != nil {
		return notifier.Request{}, err
	}
	p, err := parseRequest(body)
	if err != nil {
		return notifier.Request{}, err
	}
	p.req.Key, err = calls.AgreedKey(header, inHeader, p.req.Key, p.hasKey)
	return p.req, err
}

// parsePreferWait returns the wait requested by the Prefer header (RFC 7240 section 4.3), limited
// to calls.MaxWait. As the RFC requires, only the first wait counts, and an invalid one is ignored.
func parsePreferWait(hd http.Header) (time.Duration, bool) {
	for _, line := range hd.Values("Prefer") {
		for pref := range strings.SplitSeq(line, ",") {
			pref, _, _ = strings.Cut(pref, ";")
			name, value, _ := strings.Cut(pref, "=")
			if !strings.EqualFold(strings.TrimSpace(name), "wait") {
				continue
			}
			value = strings.Trim(strings.TrimSpace(value), `"`)
			n, err := strconv.ParseUint(value, 10, 31)
			if err != nil {
				return 0, false
			}
			return min(time.Duration(n)*time.Second, calls.MaxWait), true
		}
	}
	return 0, false
}
