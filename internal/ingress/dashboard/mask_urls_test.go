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

func TestMaskURLs_WithoutSpaces(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, want string }{
		{"详情见https://a.example/t/SECRET，柜号88127。", "详情见https://a.example/***，柜号88127。"},
		{"「a.example/SECRET」を開く", "「a.example/***」を開く"},
		{"https://a.example/v?t=SECRETを開いてください", "https://a.example/***を開いてください"},
		{"https://a.example，或联系ann@example.com", "https://a.example，或联系ann@example.com"},
		{"https://a.example/验证/SECRET。谢谢", "https://a.example/***。谢谢"},
		{"https://a.example/2026年报告-SECRET", "https://a.example/***"},
		{"https://a.example/v?name=张三SECRET", "https://a.example/***"},
		{"https://a.example/v?q=你好，世界&t=SECRET", "https://a.example/***，世界&***"},
		{"https://a.example/SECRETまたはhttps://b.example/SECRET", "https://a.example/***"},
	} {
		if got := maskURLs(c.text); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestMaskJSONURLs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ document, want string }{
		{`{"text": "https://a.example/SECRET\nLocker 7", "n": 1.0}`, `{"text": "https://a.example/***\nLocker 7", "n": 1.0}`},
		{`["<a href=\"https://a.example/SECRET\">Go", "\u0007"]`, `["<a href=\"https://a.example/***\">Go", "\u0007"]`},
		{`["https:\/\/a.example\/SECRET\uff0c\u67dc"]`, `["https://a.example/***，柜"]`},
		{`not JSON: https://a.example/SECRET`, `not JSON: https://a.example/***`},
	} {
		if got := maskJSONURLs(c.document); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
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
		notifier.ChannelExpo:    `{"title": "Hi", "richContent": {"image": "URL"}, "data": {"url": "URL"}}`,
		notifier.ChannelWebhook: `{"links": ["URL"]}`,
	} {
		stored := notifier.Content(strings.ReplaceAll(content, "URL", `https://a.example/v?a=1\u0026t=SECRET`))
		if got := fmt.Sprint(parseStoredContent(channel, stored)); strings.Contains(got, "SECRET") || !strings.Contains(got, "a.example/***") {
			t.Errorf("%s: got %s, want only the hosts", channel, got)
		}
	}
}
