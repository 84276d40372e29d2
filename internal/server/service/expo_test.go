package service_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
)

const (
	expoToken = "ExponentPushToken[xxxxxxxxxxxxxxxxxxxxxx]"
	toExpo    = `"expo": "` + expoToken + `"`
)

func expoAccount(sim *simulate.Server, settings string) string {
	return fmt.Sprintf("  expo: {main: {endpoint: %q, ca_file: %q, allow_private: true, %s}}\n", sim.FCMURL(), sim.CAFile(), settings)
}

// No caller can make a server return the channel expo before the operator adds an account.
func TestExpo_AbsentWithoutAnAccount(t *testing.T) {
	t.Parallel()
	n := startNode(t, simulatedAccounts(startSimulator(t), "")+"tenants: {default: {events: {}}}\n", "apns")
	capped := "order: send_first\nexpires_after: 1h\nchannels: [{channel: %s, template: note}]\n" +
		"caps: [{name: hourly, per: [recipient], on: [apns, expo], limit: 9, window: 1h}]\n"
	policy := filepath.Join(n.dir, "policies", "send_first.yaml")
	noError(t, os.WriteFile(policy, fmt.Appendf(nil, capped, "expo"), 0o600))
	if next, _, err := n.active.Reload(os.Getenv); err == nil && next.Unusable() == nil {
		t.Error("a policy can use expo without an account")
	}
	noError(t, os.WriteFile(policy, fmt.Appendf(nil, capped, "apns"), 0o600))
	next, _, err := n.active.Reload(os.Getenv)
	noError(t, err)
	noError(t, n.Reload(t.Context(), next))

	asValue := regexp.MustCompile(`[:,\[]"expo"`)
	for _, r := range []struct{ route, body, want string }{
		{postNotification, notificationJSON("send_first", "both", toAPNs+", "+toExpo), `"ignored":["to.expo"]`},
		{postNotification, notificationJSON("send_first", "alone", toExpo), `"code"`},
		{postNotification + "?dry_run=true", notificationJSON("send_first", "dry", toAPNs+", "+toExpo), "to.expo"},
		{"POST /v1/fanouts", `{"type": "send_first", "key": "f", "recipients": [{"recipient": "u_2", "to": {` + toAPNs + ", " + toExpo + `}}]}`, "to.expo"},
		{"POST /v1/pauses", `{"channel": "expo", "why": "a test"}`, "no configured account"},
		{"POST /v1/suppressions", `{"channel": "expo", "recipient": "u_1"}`, "no configured account"},
		{"POST /v1/suppression-imports", `{"channel": "expo", "addresses": ["` + expoToken + `"]}`, "no configured account"},
		{"POST /v1/suppressions", `{"address": "` + expoToken + `"}`, `"cause":"operator"`},
		{"POST /v1/cancellations", `{"filter": {"channel": "expo"}, "everyone": true, "why": "a test"}`, `"cancelled":0`},
		{"GET /v1/notifications", "", `"apns"`},
		{"GET /v1/notifications?channel=expo", "", `"notifications":[]`},
		{"GET /v1/events", "", `"events"`},
		{"GET /v1/suppressions", "", `"operator"`},
		{"GET /v1/pauses", "", `"pauses"`},
		{"GET /v1/caps?recipient=u_1", "", `"channels":["apns"]`},
		{"GET /v1/types", "", `"channels":["apns"]`},
		{"GET /v1/usage", "", "{"},
		{"GET /readyz", "", ""},
		{"GET /statusz", "", ""},
	} {
		if got := n.expectResponse(r.want, r.route, r.body); asValue.MatchString(got) {
			t.Errorf("%s names the channel: %s", r.route, got)
		}
	}
}

func TestExpo_TokenGivenToAPNs(t *testing.T) {
	t.Parallel()
	n := startNode(t, simulatedAccounts(startSimulator(t), ""), "apns")
	n.expectResponse("send it as expo", postNotification, notificationJSON("send_first", "a", `"apns": "`+expoToken+`"`))
}

func TestExpo_DefaultRateLimit(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), config.FileName)
	noError(t, os.WriteFile(file, []byte("channels: {expo: {plain: {}, raised: {max_per_second: 900}}}\n"), 0o600))
	p, err := config.Load(config.Sources{File: file}, os.Getenv)
	noError(t, err)
	got := map[string]float64{}
	for _, ch := range p.Channels.All() {
		for name, a := range ch.Accounts {
			got[name] = a.Common.PerSecond()
		}
	}
	if got["plain"] != 500 || got["raised"] != 900 {
		t.Errorf("got %v, want 500 by default and 900 as configured", got)
	}
}

func TestExpo_AddedAndRotatedByReload(t *testing.T) {
	t.Parallel()
	sim := startSimulator(t)
	others := simulatedAccounts(sim, "")
	n := startNode(t, others, "apns")
	noError(t, os.WriteFile(filepath.Join(n.dir, "policies", "send_first.yaml"), []byte("order: send_first\nexpires_after: 1h\nchannels: [{channel: expo, template: note}]\n"), 0o600))
	var authorization atomic.Pointer[string]
	sim.Watch(func(r *simulate.Request) { authorization.Store(new(strings.Join(r.Header["Authorization"], ""))) })
	for _, token := range []string{"first", "second"} {
		n.reload(others + expoAccount(sim, "access_token: "+token))
		n.expectResponse(`"counts":{"sent":1}`, postNotification, notificationJSON("send_first", token, toExpo))
		if got := authorization.Load(); got == nil || *got != "Bearer "+token {
			t.Errorf("the push lacks the access token %q", token)
		}
	}
	n.expectResponse(`"channel":"expo"`, "POST /v1/suppressions", `{"channel": "expo", "address": "`+expoToken+`"}`)
}
