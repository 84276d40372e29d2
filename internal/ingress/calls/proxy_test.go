package calls

import (
	"net/http"
	"strings"
	"testing"
)

func TestCheckProxy(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		// headers has one header on each line.
		headers  string
		minor    int
		rejected bool
	}{
		{"", 1, false},
		{"", 0, true},
		{"X-Forwarded-For: 203.0.113.7", 1, true},
		{"X-Forwarded-For: 127.0.0.1, 203.0.113.7", 1, true},
		{"X-Forwarded-For: 127.0.0.1\nX-Forwarded-For: 203.0.113.7", 1, true},
		{"X-Forwarded-For: 127.0.0.1\nX-Real-IP: 203.0.113.7", 1, true},
		{"X-Forwarded-For: 127.0.0.1\nForwarded: for=203.0.113.7", 1, true},
		{"X-Forwarded-For: unknown", 1, true},
		{"X-Forwarded-For: ::1, ::ffff:127.0.0.1\nX-Forwarded-Proto: http", 1, false},
		{"X-Forwarded-For: 127.0.0.1:50000", 1, false},
		{`Forwarded: proto=http;For="[::1]:50000", for=127.0.0.1`, 1, false},
		{"Forwarded: for=127.0.0.1, proto=https;for=203.0.113.7", 1, true},
		{"Forwarded: proto=https", 1, true},
		{"X-Forwarded-Proto: https", 1, true},
		{"X-Forwarded-Host: notify.example.com", 1, true},
		{"Via: 1.1 proxy", 1, true},
	} {
		req := &http.Request{ProtoMajor: 1, ProtoMinor: tt.minor, Header: http.Header{}}
		for line := range strings.Lines(tt.headers) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			req.Header.Add(name, value)
		}
		ring := NewKeyring(nil)
		if err := ring.CheckProxy(req); err != nil {
			t.Errorf("%+v without a public URL: %v", tt, err)
		}
		ring.HasPublicURL = true
		if err := ring.CheckProxy(req); (err != nil) != tt.rejected {
			t.Errorf("%+v: got %v", tt, err)
		}
		ring.Replace([]Key{{Name: "shop"}})
		if err := ring.CheckProxy(req); err != nil {
			t.Errorf("%+v with an API key: %v", tt, err)
		}
	}
}
