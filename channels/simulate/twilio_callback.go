package simulate

import (
	"context"
	"crypto/hmac"
	"crypto/sha1" // Twilio signatures use HMAC-SHA1
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	callbackWorkers = 4
	callbackTimeout = 5 * time.Second
)

// storeMessage stores m and queues its callbacks. As with Twilio, they may arrive before
// the response.
func (t *twilioServer) storeMessage(m *text) {
	t.mu.Lock()
	t.texts = append(t.texts, m)
	t.mu.Unlock()
	t.queueCallbacks(m)
}

func (t *twilioServer) queueCallbacks(m *text) {
	t.mu.Lock()
	t.queue = append(t.queue, m)
	t.mu.Unlock()
	t.wakeCallbackLoop()
}

func (t *twilioServer) wakeCallbackLoop() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// awaitCallback waits for a message that needs callbacks. It returns nil when the server
// closes.
func (t *twilioServer) awaitCallback() *text {
	for {
		t.mu.Lock()
		if len(t.queue) > 0 {
			m := t.queue[0]
			t.queue = t.queue[1:]
			more := len(t.queue) > 0
			t.mu.Unlock()
			if more {
				t.wakeCallbackLoop()
			}
			return m
		}
		t.mu.Unlock()
		select {
		case <-t.wake:
		case <-t.s.done:
			return nil
		}
	}
}

// runCallbacks is a worker that advances messages through their statuses and sends
// a callback for each. Failed callbacks are not retried.
func (t *twilioServer) runCallbacks() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		select {
		case <-t.s.done:
			cancel()
		case <-stop:
		}
	}()
	for m := t.awaitCallback(); m != nil; m = t.awaitCallback() {
		if m.wait > 0 && !t.s.sleep(m.wait) {
			return
		}
		for _, c := range m.receipts {
			t.sendReceipt(ctx, c)
		}
		for _, status := range m.statusSequence() {
			t.setStatus(m, status)
			if m.callback != "" && m.ending != "none" {
				t.sendCallback(ctx, m)
			}
		}
	}
}

// statusSequence returns the statuses that the SMS passes through, such as queued, sent and delivered.
func (m *text) statusSequence() []string {
	switch end, _, _ := strings.Cut(m.ending, " "); end {
	case "none":
		return []string{"sent", "delivered"}
	case "queued":
		return []string{"queued"}
	case "sent":
		return []string{"queued", "sent"}
	default:
		return []string{"queued", "sent", m.ending}
	}
}

func (t *twilioServer) setStatus(m *text, status string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	word, code, _ := strings.Cut(status, " ")
	m.status = word
	m.code, _ = strconv.Atoi(code)
	if word == "sent" {
		m.sent = time.Now()
	}
}

// sendCallback sends a status callback.
// https://www.twilio.com/docs/messaging/guides/track-outbound-message-status
func (t *twilioServer) sendCallback(ctx context.Context, m *text) {
	t.mu.Lock()
	form := url.Values{"MessageSid": {m.sid}, "SmsSid": {m.sid}, "MessageStatus": {m.status}, "SmsStatus": {m.status}, "To": {m.to},
		"AccountSid": {t.s.files.TwilioAccountSID}, "ApiVersion": {"2010-04-01"}}
	if m.from != "" {
		form.Set("From", m.from)
	}
	if m.service != "" {
		form.Set("MessagingServiceSid", m.service)
	}
	if m.code != 0 {
		form.Set("ErrorCode", strconv.Itoa(m.code))
	}
	t.mu.Unlock()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, m.callback, strings.NewReader(form.Encode()))
	if err != nil {
		return
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	req.Header.Set("User-Agent", "TwilioProxy/1.1")
	req.Header.Set("X-Twilio-Signature", TwilioSignature(t.s.files.TwilioAuthToken, m.callback, form))
	if resp, err := t.client.Do(req); err == nil {
		_ = resp.Body.Close()
	}
}

// TwilioSignature returns the X-Twilio-Signature value for a callback. Twilio does not sign the URL's fragment.
// https://www.twilio.com/docs/usage/security#validating-requests
func TwilioSignature(token, callback string, form url.Values) string {
	callback, _, _ = strings.Cut(callback, "#")
	mac := hmac.New(sha1.New, []byte(token))
	mac.Write([]byte(callback))
	names := make([]string, 0, len(form))
	for name := range form {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		for _, value := range form[name] {
			mac.Write([]byte(name + value))
		}
	}
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
