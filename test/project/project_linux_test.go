// Package project measures what a project's policies and templates cost the built binary. Each benchmark reports a
// ratio to a floor from the same run: the least work that the standard library needs for the same files.
package project

import (
	"bufio"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

func TestMain(m *testing.M) {
	defer testkit.RemoveBinaries()
	m.Run()
}

// project is a directory with a configuration, whose emails go to a local mail server.
type project struct {
	dir  string
	mail *mailserver.Server
}

func newProject(b *testing.B, settings string) *project {
	p := &project{dir: b.TempDir(), mail: mailserver.Start(b, mailserver.Config{})}
	p.write(b, "notifier.yaml", fmt.Sprintf("listen: {http: '127.0.0.1:0'}\n%s\n"+
		"channels: {email: {main: {smtp: 'smtp://%s', tls: none, from: shop@example.com, allow_private: true}}}\n", settings, p.mail.Addr()))
	return p
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (p *project) write(b *testing.B, name, text string) {
	file := filepath.Join(p.dir, name)
	check(b, os.MkdirAll(filepath.Dir(file), 0o700))
	check(b, os.WriteFile(file, []byte(text), 0o600))
}

// paths returns every file and directory.
func (p *project) paths(b *testing.B) (all []string) {
	check(b, filepath.WalkDir(p.dir, func(path string, _ fs.DirEntry, err error) error {
		all = append(all, path)
		return err
	}))
	return all
}

func (p *project) command(b *testing.B, args ...string) *exec.Cmd {
	cmd := exec.Command(testkit.Binary(b), args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "GOGC=", "GOMEMLIMIT=") // as in production
	cmd.Env = append(cmd.Env, testkit.AllowKeyless)
	return cmd
}

// run returns the CPU time of a command.
func (p *project) run(b *testing.B, args ...string) time.Duration {
	cmd := p.command(b, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %v: %.500s", args, err, out)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// server is a running "notifier serve".
type server struct {
	cmd  *exec.Cmd
	proc procfs.Proc
	url  string
	log  string
}

// serve returns once the server is ready.
func (p *project) serve(b *testing.B) *server {
	s := &server{cmd: p.command(b, "serve", "-migrate"), log: filepath.Join(b.TempDir(), "log")}
	log, err := os.Create(s.log)
	check(b, err)
	defer log.Close()
	s.cmd.Stderr = log
	stdout, err := s.cmd.StdoutPipe()
	check(b, err)
	check(b, s.cmd.Start())
	b.Cleanup(s.stop)
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		b.Fatalf("the server did not start: %s", s.readLog(b))
	}
	s.url = strings.TrimSpace(strings.TrimPrefix(line, "listening on "))
	s.proc, err = procfs.NewProc(s.cmd.Process.Pid)
	check(b, err)
	return s
}

func (s *server) stop() {
	_ = s.cmd.Process.Kill() // it fails if the server has already stopped
	_ = s.cmd.Wait()
}

func (s *server) readLog(b *testing.B) string {
	log, err := os.ReadFile(s.log)
	check(b, err)
	return string(log)
}

func (s *server) cpuTime(b *testing.B) time.Duration {
	stat, err := s.proc.Stat()
	check(b, err)
	return time.Duration(stat.CPUTime() * float64(time.Second))
}

// reload sends SIGHUP, and calls meanwhile until the reload has finished.
func (s *server) reload(b *testing.B, meanwhile func()) {
	const done = "configuration reloaded"
	before := strings.Count(s.readLog(b), done)
	check(b, s.cmd.Process.Signal(syscall.SIGHUP))
	repeatUntil(b, func() bool {
		meanwhile()
		return strings.Count(s.readLog(b), done) > before
	})
}

// send posts a notification.
func (s *server) send(b *testing.B, body string) {
	resp, err := http.Post(s.url+"/v1/notifications", "application/json", strings.NewReader(body))
	check(b, err)
	defer resp.Body.Close()
	reply, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode/100 != 2 {
		b.Fatalf("%s: %s, %v", resp.Status, reply, err)
	}
}

func repeatUntil(b *testing.B, done func() bool) {
	for deadline := time.Now().Add(5 * time.Minute); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			b.Fatal("timed out")
		}
	}
}

// ownCPUTime returns the CPU time that this process needs for work.
func ownCPUTime(b *testing.B, work func()) time.Duration {
	var before, after syscall.Rusage
	check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	work()
	check(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

func reportRatio(b *testing.B, unit string, cost, floor time.Duration) {
	b.ReportMetric(float64(cost)/float64(floor), unit)
	b.ReportMetric(0, "ns/op") // it would include the floor and the waiting
}

// row wraps content in the markup that MJML generates for one row, which has about 650 bytes.
func row(content string) string {
	return `<!--[if mso | IE]><table align="center" border="0" cellpadding="0" cellspacing="0" style="width:600px;" width="600"><tr><td><![endif]-->
<div style="background:#ffffff;margin:0px auto;max-width:600px;">
<table align="center" border="0" cellpadding="0" cellspacing="0" role="presentation" style="width:100%;"><tbody><tr>
<td style="direction:ltr;font-size:0px;padding:20px 0;text-align:center;">
<div style="font-family:Ubuntu,Helvetica,Arial,sans-serif;font-size:13px;line-height:1.5;text-align:left;color:#000000;">` +
		content + `</div>
</td></tr></tbody></table></div>
<!--[if mso | IE]></td></tr></table><![endif]-->
`
}

// paragraph returns about 300 bytes of text, which differ for each n.
func paragraph(n int) string {
	var text strings.Builder
	for i := range 5 {
		fmt.Fprintf(&text, "Article %d is back in stock in %d colors, and ships in %d days. ", n*7919+i, 2+(n+i)%7, 2+i)
	}
	return text.String()
}
