package simulate

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestLiveCheck_FailsOnlyInAnOutage(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		faults []Fault
		fails  bool
	}{
		"503":               {[]Fault{{Kind: FaultStatus, Status: 503}}, true},
		"hang":              {[]Fault{{Kind: FaultHang}}, true},
		"probability 1":     {[]Fault{{Kind: FaultHang, Probability: 1}}, true},
		"after one delay":   {[]Fault{{Kind: FaultDelay, Times: 1}, {Kind: FaultHang}}, true},
		"after SMTP fault":  {[]Fault{{Kind: FaultCloseAfterDot}, {Kind: FaultHang}}, true},
		"hidden by a delay": {[]Fault{{Kind: FaultDelay}, {Kind: FaultHang}}, false},
		"429":               {[]Fault{{Kind: FaultStatus, Status: 429}}, false},
		"dropped response":  {[]Fault{{Kind: FaultDropReply}}, false},
		"another channel":   {[]Fault{{Kind: FaultHang, Channel: channelWebhook}}, false},
		"times":             {[]Fault{{Kind: FaultHang, Times: 1}}, false},
		"probability":       {[]Fault{{Kind: FaultHang, Probability: 0.99}}, false},
		"address":           {[]Fault{{Kind: FaultHang, Address: "a"}}, false},
		"delivery":          {[]Fault{{Kind: FaultHang, Delivery: "d"}}, false},
		"type":              {[]Fault{{Kind: FaultHang, Type: "t"}}, false},
	} {
		fs := newFaults(0)
		fs.set(tc.faults)
		for _, channel := range []string{channelAPNs, channelFCM, channelExpo, channelSMS, channelEmail} {
			if fails := fs.forLiveCheck(channel) != nil; fails != tc.fails {
				t.Errorf("%s: the check of %s fails = %t, want %t", name, channel, fails, tc.fails)
			}
		}
		if diff := cmp.Diff(tc.faults, fs.activeFaults()); diff != "" {
			t.Errorf("%s: the checks changed the faults (-want +got):\n%s", name, diff)
		}
	}
}

func TestLiveCheck_Hangs(t *testing.T) {
	t.Parallel()
	s := startSimulator(t)
	s.SetFaults([]Fault{{Kind: FaultHang}})
	apns := newAPNsClient(t, s)
	for _, tc := range []struct {
		transport   http.RoundTripper
		method, url string
		header      http.Header
	}{
		{apns.tr, "POST", s.APNsURL() + "/3/device/" + strings.Repeat("0", 64), http.Header{"Authorization": {"bearer " + apns.jwt}, "Apns-Push-Type": {"background"}}},
		{&http.Transport{}, "GET", s.HTTPURL() + "/server", http.Header{"X-Postmark-Server-Token": {s.files.SMTPPassword}}},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		t.Cleanup(cancel)
		req, err := http.NewRequestWithContext(ctx, tc.method, tc.url, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header = tc.header
		if res, err := tc.transport.RoundTrip(req); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: got %v, %v, want a timeout", tc.url, res, err)
		}
	}
	if log := s.Effects(); len(log) > 0 {
		t.Errorf("the checks were logged: %+v", log)
	}
}
