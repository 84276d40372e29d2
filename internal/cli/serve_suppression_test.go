package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

func removeSuppression(t *testing.T, base, id string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodDelete, base+"/v1/suppressions/"+id+"?why=a+mistake", nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := testkit.Client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		t.Fatalf("undo %s: %s", id, res.Status)
	}
}

// Creating or searching for a suppression fails if the address is invalid. A valid address can be found by the
// spelling with which it was suppressed.
func TestServe_SuppressedAddresses(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	base := newCLI(t, nil).serve(filepath.Join(dir, configName)).url
	for _, tc := range []struct {
		channel, address string
		want             int
	}{
		{"", "+15555550177", http.StatusOK},
		{"", " 15555550177", http.StatusBadRequest},
		{"", "+1 (555) 555-0177", http.StatusOK},
		{"sms", "15555550178", http.StatusBadRequest},
		{"", "Ann@example.com", http.StatusOK},
		{"", "ann@example.com ", http.StatusOK},
		{"", "Ann <ann@example.com>", http.StatusBadRequest},
		{"email", "ann", http.StatusBadRequest},
		{"", "https://push.example.net/ann@1", http.StatusOK},
		{"webpush", "https://push.example.net/ann", http.StatusOK},
		{"webpush", "ann", http.StatusBadRequest},
		{"", strings.Repeat("d0", 32), http.StatusOK},
		{"", "fGh-12345678:APA91bZx9_", http.StatusOK},
		{"", "fGh 12345678", http.StatusBadRequest},
	} {
		body, err := json.Marshal(map[string]string{"channel": tc.channel, "address": tc.address})
		if err != nil {
			t.Fatal(err)
		}
		placed, err := testkit.Client.Post(base+"/v1/suppressions", "application/json", bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		placed.Body.Close()
		found, err := testkit.Client.Get(base + "/v1/suppressions?" + url.Values{"channel": {tc.channel}, "address": {tc.address}}.Encode())
		if err != nil {
			t.Fatal(err)
		}
		found.Body.Close()
		wantFound := tc.want
		if tc.address[0] == ' ' {
			wantFound = http.StatusOK // an unescaped plus in a query is decoded as a space
		}
		if placed.StatusCode != tc.want || found.StatusCode != wantFound {
			t.Errorf("%s %q: got %s, and %s when it was searched for; want %d and %d", tc.channel, tc.address, placed.Status, found.Status, tc.want, wantFound)
		}
	}
}

// On every channel, an invalid address causes one provider call. The first message is rejected,
// and later ones are suppressed until an operator removes the suppression.
func TestServe_InvalidAddressesAreSuppressed(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	browser, sub := writeSubscription(t, sim, "ann")
	gone, lost := writeSubscription(t, sim, "bob")
	device, registration := strings.Repeat("d0", 32), "fGh-12345678:APA91b"+strings.Repeat("Zx9_", 30)
	dead := func(channel, address string) simulate.Fault {
		return simulate.Fault{Channel: channel, Address: address, Kind: simulate.FaultDeadToken}
	}
	sim.SetFaults([]simulate.Fault{dead("apns", device), dead("fcm", registration), dead("email", "ann@example.com"), dead("webpush", sub.Endpoint),
		{Channel: "webpush", Address: lost.Endpoint, Kind: simulate.FaultStatus, Status: http.StatusNotFound}})
	for _, tc := range []struct{ name, to, channel, address, evidence string }{
		{"apns", "apns=" + device, "apns", device, "410 Unregistered, dead since "},
		{"fcm", "fcm=" + registration, "fcm", registration, "404 UNREGISTERED; "},
		{"email", "email=ann@example.com", "email", "ann@example.com", "550 5.1.1 "},
		{"webpush 410", "webpush=@" + browser, "webpush", sub.Endpoint, "410"},
		{"webpush 404", "webpush=@" + gone, "webpush", lost.Endpoint, "404"},
	} {
		send := func(key, state, reason string, requests int) {
			t.Helper()
			out, _, _ := c.run(sendArgs(s.url, map[string]string{"-to": tc.to, "-key": tc.name + "/" + key})...)
			if want := `"state":"` + state + `","reason":"` + reason + `",`; !strings.Contains(out, want) || !strings.Contains(out, `"possible_effects":0`) {
				t.Errorf("%s, %s: got %s, want %s in it", tc.name, key, out, want)
			}
			got := 0
			for _, e := range sim.Effects() {
				if e.Channel == tc.channel && e.Address == tc.address {
					got++
				}
			}
			// The log has no entry for a mailbox that was rejected at RCPT.
			if tc.channel != "email" && got != requests {
				t.Errorf("%s, %s: the provider received %d requests, want %d", tc.name, key, got, requests)
			}
		}
		send("first", "rejected", "invalid_address", 1)
		send("second", "suppressed", "suppression", 1)
		list := testkit.Suppressions(t, s.url, "channel="+tc.channel+"&cause=invalid_address")
		i := slices.IndexFunc(list, func(s testkit.Suppression) bool {
			return s.Address == notifier.Redact(tc.address) && strings.HasPrefix(s.Evidence, tc.evidence)
		})
		if i < 0 || list[i].By != notifier.ByProvider {
			t.Fatalf("%s: got %+v, want one with the evidence %q", tc.name, list, tc.evidence)
		}
		removeSuppression(t, s.url, list[i].ID)
		send("third", "rejected", "invalid_address", 2)
	}
}
