//go:build compat

package upgrade

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
)

// checkExpoAndLiveActivities checks a ledger in which a pause holds an Expo push and each event of a Live Activity.
// After the resume, the provider must receive the requests that the release sent.
func (o *opened) checkExpoAndLiveActivities() {
	o.compareResponses(o.Responses)
	o.expectStatus(http.StatusOK, "DELETE /v1/pauses/"+o.Pause+"?why=checked", "")

	var reached []string
	for name, body := range o.Requests {
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
		reached = append(reached, o.awaitStoredSent(name)...)
		o.compareJSON("push of "+name, o.Pushes[name], o.provider.latestPush(o.Addresses[name]))
	}
	o.stop(o.T)
	o.awaitAddresses(reached)
}

func (p *provider) serveAPNs(w http.ResponseWriter, r *http.Request) {
	if r.PathValue("token") == strings.Repeat("0", 64) { // a live check
		http.Error(w, `{"reason": "BadDeviceToken"}`, http.StatusBadRequest)
		return
	}
	var body map[string]any
	if json.NewDecoder(r.Body).Decode(&body) != nil {
		return // the request was truncated
	}
	push := map[string]any{"body": body}
	for _, name := range []string{"apns-priority", "apns-push-type", "apns-topic"} {
		push[name] = r.Header.Get(name)
	}
	p.recordPush(r, r.PathValue("token"), push)
	w.Header().Set("apns-id", r.Header.Get("apns-id"))
}

func (p *provider) serveExpo(w http.ResponseWriter, r *http.Request) {
	var pushes []map[string]any
	if json.NewDecoder(r.Body).Decode(&pushes) != nil {
		return // the request was truncated
	}
	for _, push := range pushes {
		token, _ := push["to"].(string)
		p.recordPush(r, token, push)
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, `{"data": [{"status": "ok", "id": "00000000-0000-0000-0000-000000000001"}]}`)
}

func (p *provider) recordPush(r *http.Request, token string, push map[string]any) {
	p.recordMessage(r.Header.Get("X-Delivery"), token)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pushes[token] = push
}

func (p *provider) latestPush(token string) map[string]any {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pushes[token]
}
