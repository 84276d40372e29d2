package api

import (
	"net/http"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// post serves POST /v1/notifications. All that can be refused is refused
// before Accept; after it the request is stored, and no answer but a 2xx or a
// 5xx is given.
func (h *handler) post(w *recorder, r *http.Request) error {
	who, err := h.authorize(r, ScopeSend)
	if err != nil {
		return err
	}
	dryRun, err := isDryRun(r)
	if err != nil {
		return err
	}
	if err := checkJSON(r.Header); err != nil {
		return err
	}
	body, err := h.readUpTo(w, r, h.desk.SendLimit(who))
	if err != nil {
		return err
	}
	start := time.Now()
	req, err := readRequest(r, body)
	if err != nil {
		return err
	}
	if dryRun {
		return h.dryRun(w, r, who, req)
	}
	acc, err := h.desk.Accept(r.Context(), who, req, start)
	if err != nil {
		return err
	}
	return h.answer(w, r, who, acc)
}

// answer shows what was accepted. From here on the request is stored: a
// notification that cannot be read is a fault, never the caller's.
func (h *handler) answer(w *recorder, r *http.Request, who *calls.Caller, acc notifier.Accepted) error {
	n, err := h.desk.Accepted(r.Context(), who, acc, h.wait(w, r, who, acc.ID))
	if err != nil {
		return err
	}
	w.Header().Set("Location", "/v1/notifications/"+acc.ID.String())
	status := http.StatusAccepted
	if acc.Replayed {
		w.Header().Set("Idempotent-Replayed", "true")
		status = http.StatusOK
	}
	write(w, status, "application/json", appendNotification(make([]byte, 0, 1024), n))
	return nil
}

// wait holds the answer as "Prefer: wait" asks. A wait that cannot be had is not
// applied, and the missing Preference-Applied says so; wait reports whether it was.
func (h *handler) wait(w http.ResponseWriter, r *http.Request, who *calls.Caller, id notifier.ID) bool {
	d, ok := preferWait(r.Header)
	if !ok {
		return false
	}
	held := h.desk.Hold(r.Context(), who, id, d, func() {
		// The server's time-out for writing is for requests that do not wait. Tests
		// without a connection have no deadlines, hence the error dropped.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(d + waitGrace))
	})
	if held {
		w.Header().Set("Preference-Applied", "wait="+strconv.Itoa(int(d/time.Second)))
	}
	return held
}

// readRequest makes the request of a body and the header's key.
func readRequest(r *http.Request, body []byte) (notifier.Request, error) {
	header, inHeader, err := calls.HeaderKey(r.Header.Values(calls.KeyHeader))
	if err != nil {
		return notifier.Request{}, err
	}
	p, err := parseRequest(body)
	if err != nil {
		return notifier.Request{}, err
	}
	p.req.Key, err = calls.AgreedKey(header, inHeader, p.req.Key, p.keyed)
	return p.req, err
}
