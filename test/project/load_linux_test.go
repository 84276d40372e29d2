package project

import (
	"fmt"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

const receiptPolicy = `order: claim_first
channels: [email]
data:
  name: {example: Ann}
  order: {filled: true, example: A1001}
  items: {filled: true, example: [{title: Lamp, price: "$40"}]}
`

const layoutFile = "templates/_shared/layout.html"

func layout() string {
	return "<html><body>" + row("Example Shop") + "{{content}}" + row(paragraph(0)) + "</body></html>"
}

// newTranslatedProject returns a project whose types each have a 7 kB email in ten locales.
func newTranslatedProject(b *testing.B, types int, settings string) *project {
	p := newProject(b, settings)
	p.write(b, layoutFile, layout())
	for i := range types {
		p.write(b, fmt.Sprintf("policies/receipt_%d.yaml", i), receiptPolicy)
		for j, locale := range []string{"", "cs", "da", "de", "es", "fi", "fr", "it", "ko", "tr"} {
			dir := fmt.Sprintf("templates/receipt_%d/%s/", i, locale)
			p.write(b, dir+"email.yaml", fmt.Sprintf("subject: Your order {{.order}} (%d, %d)\nhtml_file: email.html\nhtml_layout: layout.html\n", i, j))
			p.write(b, dir+"email.html", row("{{if .name}}Hello {{.name}}{{else}}Hello{{end}}")+
				"{{range .items}}"+row("{{.title}}: {{.price}}")+"{{end}}"+
				row(`<a href="https://shop.example/orders/{{.order}}">Your order</a>`)+
				row(paragraph(i))+row(paragraph(j))+row(paragraph(i*10+j)))
		}
	}
	return p
}

// forEachSize runs a benchmark with a usual number of types, and with ten times as many.
func forEachSize(b *testing.B, run func(b *testing.B, types int)) {
	for _, types := range []int{50, 500} {
		b.Run(fmt.Sprint("types=", types), func(b *testing.B) { run(b, types) })
	}
}

// parseEachEmail returns the CPU time that html/template needs to read, parse, keep and execute each email once.
func (p *project) parseEachEmail(b *testing.B) time.Duration {
	files := slices.DeleteFunc(p.paths(b), func(path string) bool { return filepath.Base(path) != "email.html" })
	data := map[string]any{"name": "Ann", "order": "A1001", "items": []map[string]string{{"title": "Lamp", "price": "$40"}}}
	outer := layout()
	return ownCPUTime(b, func() {
		parsed := make([]*template.Template, len(files))
		for i, file := range files {
			content, err := os.ReadFile(file)
			check(b, err)
			parsed[i], err = template.New("").Parse(strings.Replace(outer, "{{content}}", string(content), 1))
			check(b, err)
			check(b, parsed[i].Execute(io.Discard, data))
		}
		runtime.KeepAlive(parsed)
	})
}

// BenchmarkLoad compares check, a start and a reload with parsing each email, and reports the server's peak memory. The
// most expensive reload follows an edit of the layout, which changes every email.
func BenchmarkLoad(b *testing.B) {
	forEachSize(b, func(b *testing.B, types int) {
		p := newTranslatedProject(b, types, "")
		const edits = 2
		var floor, checking, starting, reloading, reloadingAll time.Duration
		var peak uint64
		for b.Loop() {
			floor += p.parseEachEmail(b)
			checking += p.run(b, "check")
			s := p.serve(b)
			start := s.cpuTime(b)
			starting += start
			s.reload(b, func() {})
			reloaded := s.cpuTime(b)
			reloading += reloaded - start
			for i := range edits {
				p.write(b, layoutFile, fmt.Sprint(layout(), i))
				s.reload(b, func() {})
			}
			reloadingAll += (s.cpuTime(b) - reloaded) / edits
			status, err := s.proc.NewStatus()
			check(b, err)
			peak = max(peak, status.VmHWM)
			s.stop()
		}
		reportRatio(b, "check/parse", checking, floor)
		reportRatio(b, "start/parse", starting, floor)
		reportRatio(b, "reload/parse", reloading, floor)
		reportRatio(b, "new-layout/parse", reloadingAll, floor)
		b.ReportMetric(float64(peak)/1e6, "peak-MB")
	})
}

// BenchmarkRender compares "notifier render" among many types with a project that has only the rendered type.
func BenchmarkRender(b *testing.B) {
	forEachSize(b, func(b *testing.B, types int) {
		small, large := newTranslatedProject(b, 1, ""), newTranslatedProject(b, types, "")
		var alone, among time.Duration
		for b.Loop() {
			for range 5 {
				alone += small.run(b, "render", "receipt_0")
				among += large.run(b, "render", "receipt_0")
			}
		}
		reportRatio(b, "among/alone", among, alone)
	})
}

// BenchmarkWatch compares an idle server that watches its files with one stat call per file and second. An iteration
// takes a minute, so that it includes the server's periodic reading of every file.
func BenchmarkWatch(b *testing.B) {
	forEachSize(b, func(b *testing.B, types int) {
		p := newTranslatedProject(b, types, "watch: true")
		s, paths := p.serve(b), p.paths(b)
		time.Sleep(10 * time.Second) // the first polls read every file
		before := s.cpuTime(b)
		var floor time.Duration
		for b.Loop() {
			seconds := time.NewTicker(time.Second)
			for range 60 {
				floor += ownCPUTime(b, func() {
					for _, path := range paths {
						_, _ = os.Stat(path) // SQLite's temporary files come and go
					}
				})
				<-seconds.C
			}
			seconds.Stop()
		}
		reportRatio(b, "idle/stat", s.cpuTime(b)-before, floor)
	})
}

// BenchmarkCodesDuringReload compares the time from a login code's request to its arrival during reloads and between them.
func BenchmarkCodesDuringReload(b *testing.B) {
	forEachSize(b, func(b *testing.B, types int) {
		p := newTranslatedProject(b, types, "")
		p.write(b, "policies/login_code.yaml", "order: send_first\nsign_in: true\nexpires_after: 10m\nchannels: [email]\n"+
			"data: {code: {secret: true, code: true, filled: true, example: '481516'}}\n")
		p.write(b, "templates/login_code/email.yaml", "subject: Your code\ntext: Your code is {{.code}}\n")
		s, sent := p.serve(b), 0
		sendCode := func() time.Duration {
			sent++
			address, start := fmt.Sprintf("user%d@example.com", sent), time.Now()
			s.send(b, fmt.Sprintf(`{"key": "k%d", "type": "login_code", "recipient": "u%[1]d", "to": {"email": %q}, "data": {"code": "481516"}}`, sent, address))
			repeatUntil(b, func() bool { return p.mail.Copies(address) > 0 })
			return p.mail.Arrivals(address)[0].Sub(start)
		}
		sendCode() // it opens the connections
		var during, between []time.Duration
		for b.Loop() {
			for enough := len(during) + 100; len(during) < enough; {
				s.reload(b, func() { during = append(during, sendCode()) })
			}
			for len(between) < len(during) {
				between = append(between, sendCode())
			}
		}
		slices.Sort(during)
		slices.Sort(between)
		median, p99 := len(during)/2, len(during)*99/100
		reportRatio(b, "median-during/between", during[median], between[median])
		reportRatio(b, "p99-during/between", during[p99], between[p99])
		b.ReportMetric(float64(during[p99])/float64(time.Millisecond), "p99-during-ms")
	})
}
