package apns

import (
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels"
)

func TestTopic_SelectsPushType(t *testing.T) {
	t.Parallel()
	server := startRecordingServer(t, func(http.ResponseWriter, *http.Request) {})
	cfg := validConfig(t)
	cfg.AccountConfig = channels.AccountConfig{Endpoint: server.URL, AllowPrivate: true, CAFile: writePEM(t, "CERTIFICATE", server.Certificate().Raw)}
	for _, tc := range []struct {
		suffix     string
		isBundleID bool
		want       string // push type and priority, or part of the error
	}{
		{"", false, "background 5"},
		{".voip", false, "voip 10"},
		{".voip", true, "background 5"},
		{".voip-ptt", false, "pushtotalk 10"},
		{".location-query", false, "location 10"},
		{".complication", false, "complication 10"},
		{".push-type.liveactivity", false, "topic: remove the suffix .push-type.liveactivity"},
		{".push-type.widgets", false, "topic: unsupported topic suffix .push-type.widgets"},
		{".pushkit.fileprovider", false, "topic: unsupported topic suffix"},
	} {
		cfg.Topic, cfg.TopicIsBundleID = "com.example.shop"+tc.suffix, tc.isBundleID
		var got string
		if s, err := New(cfg); err != nil {
			got = err.Error()
		} else {
			sendAttempt(t, s, newDelivery(t, map[string]any{"data": map[string]any{"caller": "Ann"}}), 1)
			s.Close()
			server.mu.Lock()
			h := server.requests[len(server.requests)-1].Header
			server.mu.Unlock()
			got = h.Get("apns-push-type") + " " + h.Get("apns-priority")
		}
		if !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: got %q, want %q", cfg.Topic, got, tc.want)
		}
	}
}
