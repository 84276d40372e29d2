package project

import (
	"fmt"
	"html/template"
	"strconv"
	"strings"
	"testing"
	"time"
)

// newsletter returns HTML of about the given size, with the variable name in a link in each article.
func newsletter(kilobytes int) string {
	var html strings.Builder
	for i := 0; html.Len() < kilobytes*1000; i++ {
		html.WriteString(row(paragraph(i) + paragraph(-i)))
		html.WriteString(row(fmt.Sprintf(`<a href="https://shop.example/articles/%d?reader={{.name}}">Read more</a>`, i)))
	}
	return html.String()
}

// executeNewsletter returns the CPU time that html/template needs to execute a newsletter n times.
func executeNewsletter(b *testing.B, html string, n int) time.Duration {
	t, err := template.New("").Parse(html)
	check(b, err)
	return ownCPUTime(b, func() {
		for range n {
			check(b, t.Execute(new(strings.Builder), map[string]any{"name": "Ann"}))
		}
	})
}

// BenchmarkNewsletter compares accepting a scheduled fan-out with executing its template.
func BenchmarkNewsletter(b *testing.B) {
	for _, kilobytes := range []int{60, 600} {
		b.Run(fmt.Sprint("kB=", kilobytes), func(b *testing.B) {
			html, recipients := newsletter(kilobytes), 120_000/kilobytes
			p := newProject(b, "")
			p.write(b, "policies/news.yaml", "order: claim_first\nchannels: [email]\ndata: {name: {filled: true, example: Ann}}\n")
			p.write(b, "templates/news/email.yaml", "subject: News\nhtml_file: email.html\n")
			p.write(b, "templates/news/email.html", html)
			rows := []byte("recipient,email,name\n")
			for i := range recipients {
				rows = fmt.Appendf(rows, "u%d,user%[1]d@example.com,Ann%[1]d\n", i)
			}
			p.write(b, "readers.csv", string(rows))
			s, tomorrow := p.serve(b), time.Now().Add(24*time.Hour).Format(time.RFC3339)
			before := s.cpuTime(b)
			var floor time.Duration
			for i := 0; b.Loop(); i++ {
				p.run(b, "fanout", "readers.csv", "-type", "news", "-key", fmt.Sprint("issue-", i), "-send-at", tomorrow, "-server", s.url)
				floor += executeNewsletter(b, html, recipients)
			}
			reportRatio(b, "accept/execute", s.cpuTime(b)-before, floor)
		})
	}
}

// BenchmarkSecretHTML compares accepting and sending an application's own HTML as a secret and as an ordinary variable.
func BenchmarkSecretHTML(b *testing.B) {
	for _, kilobytes := range []int{20, 200} {
		b.Run(fmt.Sprint("kB=", kilobytes), func(b *testing.B) {
			p := newProject(b, "")
			for typ, secret := range map[string]bool{"secret": true, "ordinary": false} {
				p.write(b, "policies/"+typ+".yaml", fmt.Sprintf("order: claim_first\nsign_in: false\nchannels: [{channel: email, template: page}]\n"+
					"data: {html: {filled: true, trusted_html: true, secret: %t}}\n", secret))
			}
			p.write(b, "templates/page/email.yaml", "subject: Your account\nhtml: '{{.html}}'\n")
			s, html, sent := p.serve(b), strconv.Quote(newsletter(kilobytes)), 0
			deliver := func(typ string) time.Duration {
				before, first := s.cpuTime(b), sent
				for ; sent < first+10_000/kilobytes; sent++ {
					s.send(b, fmt.Sprintf(`{"key": "account-notice-%d", "type": %q, "recipient": "u%[1]d", "to": {"email": "user%[1]d@example.com"}, "data": {"html": %[3]s}}`, sent, typ, html))
				}
				for i := first; i < sent; i++ {
					repeatUntil(b, func() bool { return p.mail.Copies(fmt.Sprintf("user%d@example.com", i)) > 0 })
				}
				return s.cpuTime(b) - before
			}
			var secret, ordinary time.Duration
			for b.Loop() {
				ordinary += deliver("ordinary")
				secret += deliver("secret")
			}
			reportRatio(b, "secret/ordinary", secret, ordinary)
		})
	}
}
