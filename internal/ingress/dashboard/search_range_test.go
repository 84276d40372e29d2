package dashboard

import (
	"net/url"
	"testing"
)

func TestDefaultRange(t *testing.T) {
	t.Parallel()
	for parameter, want := range map[string]string{"q": anyTime, "address": anyTime, "type": "7d"} {
		if got := defaultRange(url.Values{parameter: {"x"}}); got != want {
			t.Errorf("%s: got %s, want %s", parameter, got, want)
		}
	}
}

func TestAnyTimePath_DropsTheDay(t *testing.T) {
	t.Parallel()
	p := searchPage{Query: url.Values{"q": {"u_1"}, "day": {"2026-03-01"}, "within": {anyTime}}}
	if got, want := p.AnyTimePath(), "/notifications?q=u_1&within=all"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
