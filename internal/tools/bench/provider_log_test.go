package bench

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/channels/simulate"
)

func TestTally(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		probes []probe
		want   Check
		holds  bool
	}{
		"one each":              {[]probe{{accepted: true, effects: 1}, {accepted: true, effects: 1}}, Check{Accepted: 2, Effects: 2}, true},
		"lost":                  {[]probe{{accepted: true}}, Check{Accepted: 1, Lost: 1}, false},
		"twice":                 {[]probe{{accepted: true, effects: 2}}, Check{Accepted: 1, Effects: 2, Repeated: 1}, false},
		"no response, sent":     {[]probe{{effects: 1}}, Check{Effects: 1}, true},
		"no response, not sent": {[]probe{{}}, Check{}, true},
		"no response, twice":    {[]probe{{effects: 2}}, Check{Effects: 2, Repeated: 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := countEffects(c.probes)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			got.Compared = true
			if broken := got.Broken(); (broken == "") != c.holds {
				t.Errorf("got %q, holds: %v", broken, c.holds)
			}
		})
	}
}

// Each complete line is read once, and only this loader's accepted messages are counted.
func TestEffectLog_ReadsIncrementally(t *testing.T) {
	t.Parallel()
	l, other := newLoader(""), newLoader("")
	n := l.addProbe(time.Now())
	other.addProbe(time.Now())
	line := func(token string, took bool) string {
		b, err := json.Marshal(effect{Time: time.Unix(7, 0), Address: token, TookEffect: took})
		if err != nil {
			t.Fatal(err)
		}
		return string(b) + "\n"
	}
	whole := line(l.token(n), false) + line(other.token(0), true) + line(l.token(n+1), true) + line("0123", true) + line(l.token(n), true)
	last := line(l.token(n), true)
	log := effectLog{path: filepath.Join(t.TempDir(), simulate.LogName)}
	for _, step := range []struct {
		text string
		want uint16
	}{{whole + last[:9], 1}, {whole + last[:9], 1}, {whole + last, 2}, {whole + last, 2}} {
		if err := os.WriteFile(log.path, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := log.read(l.recordEffect); err != nil {
			t.Fatal(err)
		}
		if got := l.probes[n].effects; got != step.want {
			t.Errorf("got %d effects, want %d", got, step.want)
		}
	}
	if got := l.probes[n].wire; got != time.Unix(7, 0).UnixNano() {
		t.Errorf("got %d on the wire, want the first entry's time", got)
	}
}

// The wait ends when enough lines have arrived, or when the log stops growing.
func TestEffectLog_AwaitLogged(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		later string
		want  int
	}{"all there": {"", 1}, "some come": {"c\n\n", 3}, "too few": {"", 9}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := effectLog{path: filepath.Join(t.TempDir(), simulate.LogName)}
			if err := os.WriteFile(log.path, []byte("a\nb\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			ended := make(chan error, 1)
			go func() { ended <- log.awaitLogged(t.Context(), 2, c.want) }()
			f, err := os.OpenFile(log.path, os.O_APPEND|os.O_WRONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			_, err = f.WriteString(c.later)
			if err := errors.Join(err, f.Close(), <-ended); err != nil {
				t.Error(err)
			}
			if log.offset != 0 {
				t.Errorf("the offset advanced to %d", log.offset)
			}
		})
	}
	log := effectLog{path: filepath.Join(t.TempDir(), simulate.LogName)}
	if err := log.awaitLogged(t.Context(), 0, 1); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want os.ErrNotExist", err)
	}
}
