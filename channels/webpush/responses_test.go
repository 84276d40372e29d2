package webpush

import (
	"net/http"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/provider/providertext"
)

func TestClassifyResponse_MicrosoftHeaders(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		code                      int
		status, description, want string
	}{
		{400, "dropped", "The lifetime is not allowed", "400 The lifetime is not allowed"},
		{406, "channelthrottled", "", "406 channelthrottled"},
		{201, "received", "", "201"},
	} {
		a := &channels.Answer{Status: tc.code, Header: http.Header{}}
		a.Header.Set("X-WNS-Status", tc.status)
		a.Header.Set("X-WNS-Error-Description", tc.description)
		if got := classifyResponse(a, providertext.Redactor{}, time.Now()).ProviderStatus; got != tc.want {
			t.Errorf("got %q, want %q", got, tc.want)
		}
	}
}

func TestClassifyResponse_DiscardedByMicrosoft(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		code     int
		status   string
		outcome  notifier.Outcome
		notFinal bool
	}{
		{201, "received", sent, false},
		{200, "dropped", rejected, true},
		{201, "Dropped", rejected, true},
		{200, "channelthrottled", rejected, true},
		{400, "dropped", rejected, false},
		{406, "channelthrottled", notSent, false},
		{410, "dropped", dead, false},
		{500, "dropped", unknown, false},
	} {
		a := &channels.Answer{Status: tc.code, Header: http.Header{}}
		a.Header.Set("X-WNS-Status", tc.status)
		if got := classifyResponse(a, providertext.Redactor{}, time.Now()); got.Outcome != tc.outcome || got.NotFinal != tc.notFinal {
			t.Errorf("%d %s: got %+v, want %v and NotFinal %t", tc.code, tc.status, got, tc.outcome, tc.notFinal)
		}
	}
}
