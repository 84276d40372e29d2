//lint:file-ignore SA1019 golang.org/x/net/http2 is frozen in favour of net/http; it is what apns2 uses.

package apns_test

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sideshow/apns2"
	"github.com/sideshow/apns2/token"
	"golang.org/x/net/http2"

	"github.com/notifier/notifier/channels/simulate"
)

// newStockClient returns an apns2 client with its default transport, which trusts the simulator's CA.
func newStockClient(t *testing.T, s *simulate.Server) *apns2.Client {
	t.Helper()
	f := s.Files()
	key, err := token.AuthKeyFromFile(f.APNsKeyFile)
	if err != nil {
		t.Fatal(err)
	}
	pem, err := os.ReadFile(f.CAFile)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	c := apns2.NewTokenClient(&token.Token{AuthKey: key, KeyID: f.APNsKeyID, TeamID: f.APNsTeamID})
	c.Host = s.APNsURL()
	c.HTTPClient.Transport.(*http2.Transport).TLSClientConfig = &tls.Config{RootCAs: roots}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// A default client can send to the simulator and parses its errors as Apple's.
func TestSimulator_PlainClient(t *testing.T) {
	t.Parallel()
	s, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	c := newStockClient(t, s)
	device, payload := testAddress(s, 1).Value, `{"aps":{"alert":"Hello"}}`
	for _, test := range []struct {
		name   string
		fault  *simulate.Fault
		n      apns2.Notification
		status int
		reason string
	}{
		{"sent", nil, apns2.Notification{}, 200, ""},
		{"collapse id too long", nil, apns2.Notification{CollapseID: strings.Repeat("x", 65)}, 400, apns2.ReasonBadCollapseID},
		{"no device token", nil, apns2.Notification{DeviceToken: "xyz"}, 400, apns2.ReasonBadDeviceToken},
		{"no UUID", nil, apns2.Notification{ApnsID: "1"}, 400, apns2.ReasonBadMessageID},
		{"other topic", nil, apns2.Notification{Topic: "com.example.other"}, 400, apns2.ReasonTopicDisallowed},
		{"other push type", nil, apns2.Notification{PushType: "loud"}, 400, "InvalidPushType"},
		{"too large", nil, apns2.Notification{Payload: `{"aps":"` + strings.Repeat("x", 4096) + `"}`}, 413, apns2.ReasonPayloadTooLarge},
		{"dead", &simulate.Fault{Kind: simulate.FaultDeadToken, Delay: time.Hour}, apns2.Notification{}, 410, apns2.ReasonUnregistered},
		{"too many", &simulate.Fault{Kind: simulate.FaultStatus, Status: 429, Reason: "TooManyRequests"}, apns2.Notification{}, 429, apns2.ReasonTooManyRequests},
		{"closing", &simulate.Fault{Kind: simulate.FaultStatus, Status: 503, Reason: "Shutdown"}, apns2.Notification{}, 503, apns2.ReasonShutdown},
	} {
		s.SetFaults(nil)
		if test.fault != nil {
			s.SetFaults([]simulate.Fault{*test.fault})
		}
		n := test.n
		for _, f := range []struct {
			field *string
			value string
		}{{&n.DeviceToken, device}, {&n.Topic, s.Files().APNsTopic}, {(*string)(&n.PushType), "alert"}} {
			if *f.field == "" {
				*f.field = f.value
			}
		}
		if n.Payload == nil {
			n.Payload = payload
		}
		got, err := c.PushWithContext(t.Context(), &n)
		if err != nil {
			t.Fatalf("%s: %v", test.name, err)
		}
		if got.StatusCode != test.status || got.Reason != test.reason || got.Sent() != (test.status == 200) || got.Sent() && got.ApnsID == "" {
			t.Errorf("%s: got %+v, want %d %s", test.name, got, test.status, test.reason)
		}
		if age := time.Since(got.Timestamp.Time); test.status == 410 && (age < 59*time.Minute || age > 61*time.Minute) {
			t.Errorf("%s: since %v, want an hour ago", test.name, got.Timestamp)
		}
	}
}
