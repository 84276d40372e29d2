package spelling

import "testing"

// All spellings of a URL must have one origin, so that they share a circuit breaker.
func TestOrigin(t *testing.T) {
	t.Parallel()
	for want, all := range map[string][]string{
		"https://shop.example:443": {
			"https://shop.example", "https://shop.example/", "https://shop.example/hook?a=b", "https://shop.example:443/other", "HTTPS://Shop.EXAMPLE/hook",
			"https://shop.example./hook", " https://shop.example/hook ", "https://shop.example:0443", "https://shop.example:/hook", "https://shop.example?a=b",
		},
		"https://shop.example:8443":         {"https://shop.example:8443/hook"},
		"http://shop.example:80":            {"http://shop.example/hook", "http://shop.example:80"},
		"http://shop.example:443":           {"http://shop.example:443"},
		"https://api.shop.example:443":      {"https://api.shop.example"},
		"https://xn--bcher-kva.example:443": {"https://bücher.example/é", "https://BÜCHER.example", "https://xn--bcher-kva.example", "https://XN--BCHER-KVA.example"},
		"https://192.0.2.1:443":             {"https://192.0.2.1/x", "https://[::ffff:192.0.2.1]", "https://[::ffff:c000:201]:443"},
		"https://[2001:db8::1]:443":         {"https://[2001:db8::1]", "https://[2001:DB8:0:0::1]:443/x", "https://[2001:0db8::0001]"},
		"":                                  {"", "shop.example", "/hook", "https://", "https:///hook", "https://a b", "mailto:ann@shop.example"},
	} {
		for _, s := range all {
			if got := Origin(s); got != want {
				t.Errorf("%q: got %q, want %q", s, got, want)
			}
		}
	}
}
