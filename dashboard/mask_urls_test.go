package dashboard

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestMaskURLs(t *testing.T) {
	t.Parallel()
	const prose = "Order #42 costs 3.50/month and/or more. Why? Ask ann@example.com, or see https://shop.example/ or shop.example."
	for text, want := range map[string]string{
		"Open https://shop.example/verify?token=SECRET now": "Open https://shop.example/*** now",
		"<HTTP://[::1]:8080?SECRET>":                        "<HTTP://[::1]:8080?***>",
		"https://ann:SECRET@shop.example#SECRET":            "https://***@shop.example#***",
		"shop://login/SECRET":                               "shop://login/***",
		"Tap shop.co/r/SECRET":                              "Tap shop.co/***",
		"/verify?token=SECRET":                              "/verify?***",
		prose:                                               prose,
	} {
		if got := maskURLs(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMaskHTMLURLs(t *testing.T) {
	t.Parallel()
	const unchanged = `<!DOCTYPE html PUBLIC "a"><style>td.a > p.note#b {color: red}</style><p>a &lt;b&gt;</p><img src="data:image/png;base64,a/b=">`
	for _, c := range []struct{ page, want string }{
		{`<p>https://a.example/SECRET</p><p>Next</p>`, `<p>https://a.example/***</p><p>Next</p>`},
		{`https://a.example<!-- -->/v/<!-- -->SEC<wbr><b>RET</b> now`, `https://a.example/***<wbr><b></b> now`},
		{`https:&#x2F;&#x2F;a.example&#x2F;SECRET`, `https://a.example/***`},
		{`<!--[if mso]><v:roundrect href="https://a.example/SECRET"><![endif]-->Go`, `Go`},
		{`<img alt="https://a.example/SECRET" style="background:url('https://a.example/SECRET');top:0">`, `<img alt="https://a.example/***" style="background:none;top:0">`},
		{unchanged, unchanged},
	} {
		if got := maskHTMLURLs(c.page); got != c.want {
			t.Errorf("%s:\ngot  %s\nwant %s", c.page, got, c.want)
		}
	}
}

func TestParseStoredContent_MasksEveryChannel(t *testing.T) {
	t.Parallel()
	for channel, content := range map[notifier.Channel]string{
		notifier.ChannelEmail:   `{"subject": "URL", "text": "URL"}`,
		notifier.ChannelSMS:     `{"text": "URL"}`,
		notifier.ChannelAPNs:    `{"payload": {"aps": {"alert": {"title": "URL", "subtitle": "URL", "body": "URL"}}, "url": "URL", "image": "URL"}}`,
		notifier.ChannelFCM:     `{"data": {"link": "URL"}}`,
		notifier.ChannelWebPush: `{"title": "URL", "url": "/login/SECRET"}`,
		notifier.ChannelWebhook: `{"links": ["URL"]}`,
	} {
		stored := notifier.Content(strings.ReplaceAll(content, "URL", `https://a.example/v?a=1\u0026t=SECRET`))
		if got := fmt.Sprint(parseStoredContent(channel, stored)); strings.Contains(got, "SECRET") || !strings.Contains(got, "a.example/***") {
			t.Errorf("%s: got %s, want only the hosts", channel, got)
		}
	}
}
