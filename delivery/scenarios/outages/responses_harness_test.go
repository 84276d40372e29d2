package outages

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// Virtual time cannot be used with sockets. The tests that need both therefore run the real email channel once against
// each response of a server, and replay its results.

// reaction is what happens to one request.
type reaction struct {
	name string
	deliverytest.Behavior
	// transmitted is true if the request passed the gate. hangs is true if it lasts until its timeout.
	transmitted, hangs bool
	// routine is true for a response that a healthy provider gives.
	routine bool
}

var accepted = reaction{name: "accepted", Behavior: deliverytest.Working, transmitted: true}

func (r reaction) conclusive() bool {
	return r.Outcome != notifier.OutcomeUnknown && r.Outcome != notifier.OutcomeNotSent && !r.NotFinal
}

// recordResponses returns the results of listed and unlisted responses at every stage of SMTP and of an HTTP API.
func recordResponses(t *testing.T) []reaction {
	t.Helper()
	return append(append(recordSMTPResponses(t), recordHTTPResponses(t)...),
		reaction{name: "hangs while connecting", Behavior: deliverytest.Unreachable, hangs: true},
		reaction{name: "hangs after the message", Behavior: deliverytest.LosingReply, transmitted: true, hangs: true})
}

func recordSMTPResponses(t *testing.T) (all []reaction) {
	server, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	files := server.Files()
	u := url.URL{Scheme: "smtp", User: url.UserPassword(files.SMTPUser, files.SMTPPassword), Host: server.SMTPAddr()}
	record := func(f simulate.Fault) {
		server.SetFaults([]simulate.Fault{f})
		before := len(server.Effects())
		r := sendRealEmail(t, email.Config{SMTP: u.String(), TLS: "starttls", AccountConfig: channels.AccountConfig{CAFile: files.CAFile}})
		r.name, r.Arrives = fmt.Sprint(f.Kind, " ", f.Stage, " ", f.Status, " ", f.Reason), slices.ContainsFunc(server.Effects()[before:], func(e simulate.Entry) bool { return e.TookEffect })
		r.routine = strings.Contains(f.Reason, "Greylisted") || strings.Contains(f.Reason, "Mailbox full")
		all = append(all, r)
	}
	for _, stage := range []string{simulate.StageConnect, simulate.StageAuth, simulate.StageMail, simulate.StageRcpt, simulate.StageData, simulate.StageDot} {
		for _, reply := range []struct {
			code int
			text string
		}{
			{421, "4.3.2 Service not available"}, {451, "4.3.0 Try again later"}, {454, "4.7.0 Temporary failure"}, {499, "Unusual"},
			{421, "4.7.0 Too many connections"}, {451, "4.7.1 Greylisted"},
			{535, "5.7.8 Invalid credentials"}, {550, "5.4.5 Daily sending quota exceeded"}, {550, "5.1.1 No such user"}, {599, "Unusual"},
		} {
			record(simulate.Fault{Kind: simulate.FaultReply, Stage: stage, Status: reply.code, Reason: reply.text})
		}
	}
	record(simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageRcpt, Status: 452, Reason: "4.2.2 Mailbox full"})
	record(simulate.Fault{Kind: simulate.FaultDropBefore})
	record(simulate.Fault{Kind: simulate.FaultCloseAfterDot})
	return all
}

func recordHTTPResponses(t *testing.T) (all []reaction) {
	for _, status := range []int{400, 401, 403, 404, 408, 409, 418, 429, 500, 503} {
		for _, format := range []string{"JSON", "HTML"} {
			body := map[string]string{"JSON": `{"errors":[{"message":"Unusual","field":null}]}`, "HTML": "<h1>Error</h1>"}[format]
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(status)
				fmt.Fprint(w, body)
			}))
			cfg := email.Config{Provider: "sendgrid", APIKey: "the-api-key"}
			cfg.Endpoint, cfg.AllowPrivate, cfg.TrustEndpoint = server.URL, true, format == "JSON"
			r := sendRealEmail(t, cfg)
			server.Close()
			r.name, r.Arrives = fmt.Sprint("HTTP ", status, " ", format), status == http.StatusRequestTimeout
			all = append(all, r)
		}
	}
	return all
}

func sendRealEmail(t *testing.T, cfg email.Config) (r reaction) {
	cfg.From = "shop@example.com"
	sender, err := email.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	content, err := email.Kind{}.Prepare(map[string]any{"subject": "Hello", "text": "Hello"})
	if err != nil {
		t.Fatal(err)
	}
	now, guard := time.Now(), new(channels.Guard)
	r.Result = sender.Send(t.Context(), &channels.Call{Fence: 1, Guard: guard, Delivery: &notifier.Delivery{
		ID: notifier.DeliveryID{Notification: notifier.NewID(now, 1, [8]byte{1})}, Address: notifier.Address{Value: "ann@example.com"},
		Content: content, AcceptedAt: now, EffectKey: notifier.EffectKey("default", "key", notifier.ChannelEmail, "ann@example.com"),
	}})
	r.transmitted = r.Outcome != notifier.OutcomeNotSent || !guard.ProveUnsent()
	return r
}

// replayingProvider is a channel that gives each request the response that a script chooses, and logs it.
type replayingProvider struct {
	mu     sync.Mutex
	script func(key string) reaction
	log    []loggedRequest
}

type loggedRequest struct {
	reaction
	key string
	at  time.Time
}

func (p *replayingProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	p.mu.Lock()
	r := p.script(c.Delivery.Key)
	blocked := r.transmitted && c.Guard.Pass() != nil
	if !blocked {
		p.log = append(p.log, loggedRequest{r, c.Delivery.Key, time.Now()})
	}
	p.mu.Unlock()
	if blocked {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	if r.hangs {
		<-ctx.Done()
	}
	return r.Result
}

func (p *replayingProvider) Close() error { return nil }

func (p *replayingProvider) requests() []loggedRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log[:len(p.log):len(p.log)]
}

// always returns a provider that gives every request the same response.
func always(r reaction) *replayingProvider {
	return &replayingProvider{script: func(string) reaction { return r }}
}
