package request

import (
	"testing"

	"github.com/notifier/notifier"
)

// BenchmarkIntent measures a typical push notification with a frequency cap.
func BenchmarkIntent(b *testing.B) {
	b.ReportAllocs()
	r, req := newTestRules(b), &notifier.Request{
		Tenant: "default", Key: "bench/1", Type: "news", Recipient: "u_42", Data: map[string]any{"n": "42"},
		To: map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{Value: "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}}},
	}
	for b.Loop() {
		if _, _, err := r.Intent(req, now, now); err != nil {
			b.Fatal(err)
		}
	}
}
