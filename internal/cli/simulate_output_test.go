package cli

import (
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
)

type channelWriter struct{ lines chan string }

func (c channelWriter) Write(b []byte) (int, error) {
	c.lines <- string(b)
	return len(b), nil
}

// Each message gets a line with the provider's response and the delivery ID. -show adds the
// content.
func TestSimulate_PrintsEachMessage(t *testing.T) {
	t.Parallel()
	out := channelWriter{make(chan string, 100)}
	a := newMessagePrinter(out, true)
	dir, _ := newObservedProject(t, a.add)
	go a.print(t.Context())
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	for channel, test := range map[string]struct{ address, line, text string }{
		"email": {"ann@example.com", `ann@example\.com  "[^"]+"  250  dlv_\w+\n`, "order 42"},
		"sms":   {"+15555550123", `\+15555550123  "[^"]+"  201  dlv_\w+\n`, "42"},
		"apns":  {strings.Repeat("ab", 32), `abab…abab  "[^"]+"  200  dlv_\w+\n`, `"aps": {`},
	} {
		c.mustRun(sendArgs(s.url, map[string]string{"-to": channel + "=" + test.address, "-key": channel})...)
		got := <-out.lines
		if !regexp.MustCompile(`^\d\d:\d\d:\d\d  `+channel+` +`+test.line+`    `).MatchString(got) || !strings.Contains(got, test.text) {
			t.Errorf("%s: printed\n%s\nwant a line like %s and a text with %q", channel, got, test.line, test.text)
		}
	}
}

// Blocked output must not block the simulated providers.
func TestSimulate_BlockedOutput(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	a := newMessagePrinter(w, false)
	go a.print(t.Context())
	for range 2*printQueueSize + 2 {
		a.add(simulate.Entry{Channel: "sms"})
	}
	if a.missed.Load() == 0 {
		t.Error("nothing was left out")
	}
	buffer := make([]byte, 1<<20)
	for seen := ""; !strings.Contains(seen, "arrived too quickly to print"); {
		n, err := r.Read(buffer)
		if err != nil {
			t.Fatal(err)
		}
		seen += string(buffer[:n])
	}
}
