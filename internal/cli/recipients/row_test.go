package recipients

import (
	"slices"
	"testing"

	"github.com/notifier/notifier"
)

func TestParseAddresses_DeviceTokens(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"ExpoPushToken[a],ExpoPushToken[b]": {"ExpoPushToken[a]", "ExpoPushToken[b]"},
		"a:1; b:2|c\r\nd":                   {"a:1", "b:2", "c", "d"},
		",a, ,b,a,":                         {"a", "b"},
		" , ":                               nil,
		"<740f 4707>":                       {"740f 4707"},
		"<740f 4707>,<bebc f74f>":           {"740f 4707", "bebc f74f"},
		"{a,b}":                             {"a", "b"},
		`["a","b"`:                          {`["a","b"`},
		" {a,b":                             {"{a,b"},
	} {
		for _, ch := range []notifier.Channel{notifier.ChannelAPNs, notifier.ChannelFCM, notifier.ChannelExpo} {
			r := newRecipient()
			r.parseAddresses(ch, text)
			var got []string
			for _, address := range r.to[string(ch)] {
				got = append(got, address.(map[string]any)["token"].(string))
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s %q: got %q, want %q", ch, text, got, want)
			}
		}
	}
}

func TestSplitAddresses_KeepsURLWhole(t *testing.T) {
	t.Parallel()
	const url = "https://example.com/a,b;c|d"
	for _, ch := range []notifier.Channel{notifier.ChannelWebhook, notifier.ChannelWebPush} {
		if got := splitAddresses(ch, url); !slices.Equal(got, []string{url}) {
			t.Errorf("%s: got %q, want the whole URL", ch, got)
		}
	}
}
