package sms

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/text/spelling"
)

// Sender implements [channels.Channel] for one account.
type Sender struct {
	client *http.Client
	cfg    Config
	// named is true if requests include the X-Delivery and X-Attempt headers, which let a
	// simulator or proxy log each attempt.
	named bool
}

// New validates cfg and returns a Sender, which connects on first use.
func New(cfg Config) (*Sender, error) {
	if wrong := cfg.Validate(); len(wrong) > 0 {
		return nil, wrong[0]
	}
	hc, err := channels.NewClient(cfg.AccountConfig, channels.HTTP1)
	if err != nil {
		return nil, err
	}
	return &Sender{client: hc, cfg: cfg, named: cfg.Endpoint != ""}, nil
}

// Close closes idle connections.
func (s *Sender) Close() error {
	s.client.CloseIdleConnections()
	return nil
}

// Send makes at most one request and classifies the response.
func (s *Sender) Send(ctx context.Context, c *channels.Call) channels.Result {
	var stored content
	if err := json.Unmarshal(c.Delivery.Content, &stored); err != nil || stored.Text == "" {
		return rejectedResult(notifier.ReasonBadContent, "the stored content is not an SMS")
	}
	if err := (Kind{}).CheckAddress(c.Delivery.Address); err != nil {
		return rejectedResult(notifier.ReasonInvalidAddress, "the address is not a phone number")
	}
	form := s.buildForm(c.Delivery, stored.Text, time.Now())
	req, err := http.NewRequestWithContext(channels.WithGuard(ctx, c.Guard), http.MethodPost,
		s.cfg.accountURL()+"/Messages.json", strings.NewReader(form.Encode()))
	if err != nil {
		return rejectedResult(notifier.ReasonRefused, "cannot build the HTTP request")
	}
	s.setRequestHeaders(req)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if s.named {
		req.Header.Set("X-Delivery", c.Delivery.ID.String())
		req.Header.Set("X-Attempt", strconv.FormatInt(c.Fence, 10))
	}
	resp, err := s.client.Do(req)
	if err == nil {
		resp.Body.Close()
	}
	if a := c.Guard.Answer(); a != nil {
		return s.cfg.VerifyRejection(s.cfg.classifyResponse(a, time.Now()), a, isTwilioError)
	}
	return channels.TransportResult(err, c.Guard)
}

func (s *Sender) setRequestHeaders(req *http.Request) {
	req.SetBasicAuth(s.cfg.AccountSID, s.cfg.AuthToken)
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", "notifier")
}

// buildForm builds the request body. Only ValidityPeriod differs between attempts.
// https://www.twilio.com/docs/messaging/api/message-resource#create-a-message-resource
func (s *Sender) buildForm(d *notifier.Delivery, text string, now time.Time) url.Values {
	form := url.Values{
		"To":             {spelling.Number(d.Address.Value)},
		"Body":           {text},
		"ValidityPeriod": {strconv.Itoa(validitySeconds(d.ExpiresAt.Sub(now)))},
		// Disable Twilio's "smart encoding", which replaces characters with simpler
		// lookalikes. It would make the stored segment count wrong and prevent a lookup from
		// finding the SMS by its text.
		"SmartEncoded": {"false"},
	}
	if serviceSID.MatchString(s.cfg.From) {
		form.Set("MessagingServiceSid", s.cfg.From)
	} else {
		form.Set("From", s.cfg.From)
	}
	if s.cfg.ReceiptURL != "" {
		form.Set("StatusCallback", s.cfg.ReceiptURL+"?"+deliveryParameter+"="+url.QueryEscape(d.ID.String()))
	}
	return form
}

// These are the limits of Twilio's ValidityPeriod parameter, the number of seconds
// that an SMS may wait in Twilio's queue.
// https://www.twilio.com/docs/api/errors/21624
const minValidity, maxValidity = 1, 36_000

// validitySeconds converts the time until expiry to seconds, clamped to Twilio's range.
func validitySeconds(left time.Duration) int {
	return int(min(max(left/time.Second, minValidity), maxValidity))
}

func rejectedResult(reason notifier.Reason, status string) channels.Result {
	return channels.Result{Outcome: notifier.OutcomeRejected, Reason: reason, ProviderStatus: status}
}
