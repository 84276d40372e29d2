package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestShowProgress(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		watched bool
		want    string
	}{
		"on a terminal": {true, "\rmigrating: 1s\rmigrating: 2s\r" + strings.Repeat(" ", len("migrating: 2s")) + "\r"},
		"elsewhere":     {false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var stderr bytes.Buffer
				p := &process{stderr: &stderr, interactive: tc.watched}
				done := p.showProgress(time.Now(), "migrat%s", "ing")
				<-time.After(2*time.Second + time.Second/2)
				done()
				if got := stderr.String(); got != tc.want {
					t.Errorf("got %q, want %q", got, tc.want)
				}
			})
		})
	}
}

func TestShowProgress_SilentForShortWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var stderr bytes.Buffer
		p := &process{stderr: &stderr, interactive: true}
		p.showProgress(time.Now(), "asking")()
		if got := stderr.String(); got != "" {
			t.Errorf("got %q, want nothing", got)
		}
	})
}

func TestIsTerminal(t *testing.T) {
	t.Parallel()
	file, err := os.Create(t.TempDir() + "/log")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if isTerminal(file) || isTerminal(new(bytes.Buffer)) {
		t.Error("got a file or a buffer for a terminal, want neither")
	}
}
