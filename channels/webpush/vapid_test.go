package webpush

import (
	"fmt"
	"testing"
	"time"
)

// A push service's token is reused for most of its lifetime. A rejected token is replaced only if
// it is over an hour old.
func TestVapid(t *testing.T) {
	t.Parallel()
	start := time.Now()
	const ours, other = "https://push.example.com", "https://push.example.org"
	made := 0
	v := &vapid{}
	use := func(origin string, at time.Duration) string {
		made++
		header, _ := v.authorization(origin, start.Add(at), func(string, time.Time) (string, error) { return fmt.Sprint(made), nil })
		return header
	}
	for _, step := range []struct {
		what    string
		origin  string
		at      time.Duration
		refused bool // the token was rejected just before
		want    string
	}{
		{"the first", ours, 0, false, "1"},
		{"the next", ours, time.Minute, false, "1"},
		{"another service", other, time.Minute, false, "3"},
		{"refused while it is young", ours, 59 * time.Minute, true, "1"},
		{"near its end", ours, 11*time.Hour - time.Second, false, "1"},
		{"at its end", ours, 11 * time.Hour, false, "6"},
		{"refused an hour later", ours, 12 * time.Hour, true, "7"},
		{"after the clock was set back", ours, 2 * time.Hour, false, "8"},
	} {
		if step.refused {
			v.evictRejected(step.origin, start.Add(step.at))
		}
		if got := use(step.origin, step.at); got != step.want {
			t.Errorf("%s: got token %s, want %s", step.what, got, step.want)
		}
	}
	for i := range 2 * maxOrigins {
		use(fmt.Sprintf("https://%d.example.com", i), 0)
	}
	if n := len(v.tokens); n != maxOrigins {
		t.Errorf("%d tokens are kept, want %d at most", n, maxOrigins)
	}
}

// A contact URL (Subject) that cannot be reached is only a warning, because some push services accept it.
func TestConfig_Doubts(t *testing.T) {
	t.Parallel()
	for subject, doubted := range map[string]bool{
		"mailto:ops@shop.localhost": true, "mailto:ops@shop.invalid": true, "https://shop.local/contact": true, "https://10.0.0.1": true,
		"mailto:ops@shop.TEST": true, "https://nas.home.arpa:8443": true, "https://shop.internal.": true,
		"mailto:ops@example.com": false, "https://example.com/local": false, "mailto:local@test.example.com": false,
	} {
		c := Config{VAPIDPrivateKey: "qiM4joFzQ1X4llAcU_RwTYyJKyvZzLztzj2s1NsYc4k", Subject: subject}
		if wrong := c.Validate(); len(wrong) > 0 {
			t.Errorf("%s is refused: %v", subject, wrong)
		}
		if got := c.Doubts(); (len(got) > 0) != doubted {
			t.Errorf("%s: got %v, want a warning: %v", subject, got, doubted)
		}
	}
}
