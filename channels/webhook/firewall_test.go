package webhook

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

func TestBotChallenges(t *testing.T) {
	t.Parallel()
	const (
		rejected   = notifier.OutcomeRejected
		challenged = "202 bot challenge from the receiver's firewall"
	)
	for name, test := range map[string]struct {
		status      int
		header      string
		successBody string
		final       []int

		outcome        notifier.Outcome
		retried        bool
		providerStatus string
	}{
		"SiteGround":         {202, "sg-captcha", "", nil, rejected, true, challenged},
		"AWS WAF":            {202, "x-amzn-waf-action", "", nil, rejected, true, challenged},
		"with success_body":  {202, "sg-captcha", `{"ok": true}`, nil, rejected, true, challenged},
		"403 is final":       {202, "sg-captcha", "", []int{403}, rejected, false, challenged},
		"receiver's own 202": {202, "x-event", "", nil, notifier.OutcomeSent, false, "202"},
		"503":                {503, "sg-captcha", "", nil, notifier.OutcomeUnknown, false, "503 the page"},
	} {
		t.Run(name, func(t *testing.T) {
			r := startReceiver(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set(test.header, "challenge")
				w.WriteHeader(test.status)
				fmt.Fprint(w, "the page")
			})
			cfg := loopbackConfig()
			cfg.SuccessBody = test.successBody
			cfg.FinalStatuses = test.final
			cfg.LookupURL = r.URL + "/{id}"
			s := newSender(t, cfg)
			d := newDelivery(r.URL + "/hook")

			got := sendAttempt(t, s, d, 1)
			if got.Outcome != test.outcome || got.NotFinal != test.retried || got.ProviderStatus != test.providerStatus {
				t.Errorf("got %+v, want %v, NotFinal %t and the status %q", got, test.outcome, test.retried, test.providerStatus)
			}
			conclusive := test.outcome == notifier.OutcomeSent
			if found, err := s.Lookup(t.Context(), d, time.Now()); found.Sent != conclusive || (err == nil) != conclusive {
				t.Errorf("lookup: got %+v, %v; want conclusive: %t", found, err, conclusive)
			}
		})
	}
}

func TestAcceptHeader(t *testing.T) {
	t.Parallel()
	for want, headers := range map[string]map[string]string{
		"*/*":              nil,
		"application/json": {"accept": "application/json"},
	} {
		r := startReceiver(t, func(_ http.ResponseWriter, req *http.Request) {
			if got := req.Header.Values("Accept"); len(got) != 1 || got[0] != want {
				t.Errorf("%s: got Accept %q, want %q", req.Method, got, want)
			}
		})
		cfg := loopbackConfig()
		cfg.Headers = map[string]map[string]string{r.URL: headers}
		cfg.LookupURL = r.URL + "/{id}"
		s := newSender(t, cfg)
		d := newDelivery(r.URL + "/hook")
		if got := sendAttempt(t, s, d, 1); got.Outcome != notifier.OutcomeSent {
			t.Errorf("got %+v, want sent", got)
		}
		if _, err := s.Lookup(t.Context(), d, time.Now()); err != nil {
			t.Error(err)
		}
	}
}
