package simulate

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	expoPath         = "/--/api/v2/push/"
	expoSendPath     = expoPath + "send"
	expoReceiptsPath = expoPath + "getReceipts"
	// maxExpoReceipts limits the tickets in one request for receipts.
	maxExpoReceipts = 1000
	// expoTicketPrefix starts the ID of every simulated ticket. Successful receipts therefore need no memory, and survive
	// a restart.
	expoTicketPrefix = "51e1a7ed"
)

// expoServer simulates Expo's push service for a project without enhanced push security, so it ignores the access
// token. It accepts one message per request.
type expoServer struct {
	// receipts maps a ticket's ID to its expoReceipt, unless that is an immediate success.
	receipts sync.Map
}

type expoReceipt struct {
	// result is "ok", "none" or an error code.
	result  string
	token   string
	readyAt time.Time
}

// expoReport is a ticket or a receipt.
type expoReport struct {
	Status  string            `json:"status"`
	ID      string            `json:"id,omitempty"`
	Message string            `json:"message,omitempty"`
	Details map[string]string `json:"details,omitempty"`
}

// newExpoFailure returns a report of an error. Like Expo's own, it quotes the token.
func newExpoFailure(code, token string) expoReport {
	return expoReport{
		Status: "error", Message: fmt.Sprintf("Simulated failure for %q.", token),
		Details: map[string]string{"error": code, "expoPushToken": token},
	}
}

func expoResponse[T any](data T) *response {
	return &response{status: http.StatusOK, payload: mustJSON(map[string]T{"data": data})}
}

// expoError returns the response to a request that failed as a whole.
func expoError(status int, code, message string) *response {
	errs := []map[string]string{{"code": code, "message": message}}
	return &response{status: status, reason: code, payload: mustJSON(map[string][]map[string]string{"errors": errs})}
}

func expoValidationError(err error) *response {
	return expoError(http.StatusBadRequest, "VALIDATION_ERROR", err.Error())
}

func expoFailedTicket(code, token string) *response {
	a := expoResponse([]expoReport{newExpoFailure(code, token)})
	a.reason = code
	a.failedTicket = true
	return a
}

// rememberRejection does nothing because Expo keeps no per-connection state.
func (s *expoServer) rememberRejection(*push, *provider, *response) {}

// maxBody is that of FCM, whose listener reads the request.
func (s *expoServer) maxBody() int { return maxFCMBody }

// requestAttrs returns false until the body has arrived, because the body contains the token or the tickets.
func (s *expoServer) requestAttrs(p *push) (requestAttrs, bool) {
	switch {
	case !p.whole:
		return requestAttrs{}, false
	case p.path == expoReceiptsPath && bytes.Contains(p.body, []byte(expoCheckTicket)):
		return requestAttrs{channel: channelExpo, liveCheck: true}, true
	case p.path == expoReceiptsPath:
		return requestAttrs{channel: channelExpoReceipts, stage: StageDot}, true
	}
	m, _ := parseExpoMessage(p.body) // an invalid request may leave the address empty
	return requestAttrs{channel: channelExpo, address: m.To, delivery: p.headers["x-delivery"], typ: p.headers["x-type"], stage: StageDot}, true
}

// mayTakeEffect returns false for the errors after which a retry is safe.
func (s *expoServer) mayTakeEffect(a *response) bool {
	switch a.status {
	case http.StatusOK:
		return a.reason != "InvalidCredentials" && a.reason != "MessageRateExceeded"
	case http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusForbidden, http.StatusNotFound,
		http.StatusProxyAuthRequired, http.StatusTooManyRequests:
		return false
	}
	return true
}

// faultResponse returns an error in a ticket for the status 200 with a reason, and otherwise an error of the request.
func (s *expoServer) faultResponse(f *Fault, ok *response) *response {
	switch {
	case f.Kind == FaultDeadToken:
		return expoFailedTicket("DeviceNotRegistered", f.Address)
	case f.Kind == FaultRedirect || f.HTML:
		return f.httpResponse(ok)
	case f.Status == http.StatusOK && f.Reason != "":
		return expoFailedTicket(f.Reason, f.Address)
	case f.Status/100 == 2:
		a := *ok
		a.status = f.Status
		return &a
	}
	a := expoError(f.Status, f.Reason, fmt.Sprintf("Simulated fault with status %d.", f.Status))
	a.retryAfter = f.RetryAfter
	return a
}

func (s *expoServer) handleRequest(p *push, _ *provider, now time.Time) (*Entry, *response) {
	switch {
	case p.method == http.MethodPost && p.path == expoSendPath:
		return s.handlePush(p, now)
	case p.method == http.MethodPost && p.path == expoReceiptsPath:
		p.unlogged = true
		return &Entry{}, s.listReceipts(p.body, now)
	}
	p.unlogged = true
	return &Entry{}, &response{status: http.StatusNotFound, html: true}
}

func (s *expoServer) handlePush(p *push, now time.Time) (*Entry, *response) {
	m, err := parseExpoMessage(p.body)
	fence, _ := strconv.ParseInt(p.headers["x-attempt"], 10, 64) // 0 if the header is missing
	sum := sha256.Sum256(m.content())
	e := &Entry{
		Time: now, Channel: channelExpo, Account: "default", Address: m.To, Delivery: p.headers["x-delivery"], Fence: fence,
		EffectKey: m.effectKey(), CollapseID: m.replacementID(), BodyHash: hex.EncodeToString(sum[:]), Title: m.Title, Text: string(m.encoded),
		MayTakeEffect: true,
	}
	switch {
	case err != nil:
		return e, expoValidationError(err)
	case !expoToken.MatchString(m.To):
		return e, expoFailedTicket("DeviceNotRegistered", m.To)
	}
	ticket := expoReport{Status: "ok", ID: expoTicketPrefix + strings.ToLower(newUUID()[len(expoTicketPrefix):])}
	e.TookEffect = true
	switch f := p.fault; {
	case f != nil && f.Kind == FaultReceipt:
		p.fault = nil // the response is unaffected
		e.TookEffect = f.takesEffect(f.Reason == "ok" || f.Reason == "none")
		s.receipts.Store(ticket.ID, expoReceipt{result: f.Reason, token: m.To, readyAt: now.Add(f.Delay)})
	case len(m.content()) > maxExpoPayload:
		e.TookEffect = false
		s.receipts.Store(ticket.ID, expoReceipt{result: "MessageTooBig", token: m.To})
	}
	if m.inList {
		return e, expoResponse([]expoReport{ticket})
	}
	return e, expoResponse(ticket)
}

// listReceipts returns the requested receipts that are ready.
func (s *expoServer) listReceipts(body []byte, now time.Time) *response {
	var request struct{ IDs []string }
	if err := json.Unmarshal(body, &request); err != nil {
		return expoValidationError(err)
	}
	if len(request.IDs) > maxExpoReceipts {
		return expoError(http.StatusBadRequest, "PUSH_TOO_MANY_RECEIPTS", fmt.Sprintf("At most %d receipts can be requested at once.", maxExpoReceipts))
	}
	ready := map[string]expoReport{}
	for _, id := range request.IDs {
		r := expoReceipt{result: "ok"}
		if stored, ok := s.receipts.Load(id); ok {
			r = stored.(expoReceipt)
		}
		if !strings.HasPrefix(id, expoTicketPrefix) || r.result == "none" || now.Before(r.readyAt) {
			continue
		}
		ready[id] = expoReport{Status: "ok"}
		if r.result != "ok" {
			ready[id] = newExpoFailure(r.result, r.token)
		}
	}
	return expoResponse(ready)
}
