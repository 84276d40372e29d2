package e2e

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// AddNewsletter adds the type "news" to an installation. Its email has 60 KB of HTML, with the variable text in 30 links.
func AddNewsletter(t *testing.T, dir string) {
	const section = `<table role="presentation" style="width:100%%"><tr><td style="padding:10px 25px;font-family:Helvetica,Arial,sans-serif">` +
		`%s<a href="https://shop.example/%d?u={{.text}}">Read more</a></td></tr></table>` + "\n"
	random := rand.New(rand.NewPCG(1, 1))
	var html strings.Builder
	for i := range 30 {
		var prose []byte
		for range 265 {
			prose = fmt.Appendf(prose, "%x ", 2654435761*(1+random.IntN(1+random.IntN(2000)))%0xffffff)
		}
		fmt.Fprintf(&html, section, prose, i)
	}
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/news.yaml":        "order: send_first\nexpires_after: 24h\nchannels: [email]\ndata: {text: {required: true, example: Sample}}\n",
		"templates/news/email.yaml": "subject: News\nhtml_file: email.html\n",
		"templates/news/email.html": html.String(),
	})
}
