package redisscript

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A rejected call fails at once, names its script and does not affect other calls. It succeeds as soon as the
// server allows it.
func TestRun_Refused(t *testing.T) {
	t.Parallel()
	server := servertest.NewRedis(t)
	mustRunCommand(t, server, "acl", "setuser", "node", "on", ">secret", "~*", "+@all", "-incr", "-get")
	r := newRunner(t, strings.Replace(server.URL(), "redis://", "redis://node:secret@", 1))
	incr := Named("count.lua", `redis.call('INCR', KEYS[1]) return ARGV[1]`)
	for name, c := range map[string]struct {
		call *Script
		away bool
	}{"count.lua": {incr, false}, "get": {Command("get"), true}, "nosuch": {Command("nosuch"), false}} {
		before := r.RoundTrips()
		_, err := r.Run(t.Context(), c.call, []string{"a"})
		if !errors.Is(err, ErrRefused) || errors.Is(err, ErrUnreachable) != c.away || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v, want %v with its name, and as an outage: %v", name, err, ErrRefused, c.away)
		}
		if trips := r.RoundTrips() - before; trips > 4 { // a script needs two: by digest, then by source
			t.Errorf("%s: %d round trips", name, trips)
		}
		if _, err := r.Run(t.Context(), Command("set"), []string{"a"}, "1"); err != nil {
			t.Errorf("after %s, a command that is allowed: %v", name, err)
		}
	}
	var all []string
	for _, err := range r.Refused() {
		all = append(all, err.Error())
	}
	if len(all) != 3 || !strings.Contains(all[0], "count.lua") || !strings.Contains(all[1], "get") || !strings.Contains(all[2], "nosuch") {
		t.Errorf("refused are %q, want each of the three once, by name", all)
	}
	mustRunCommand(t, server, "acl", "setuser", "node", "+incr")
	if got, err := r.Run(t.Context(), incr, []string{"a"}, "x"); err != nil || got != "x" {
		t.Errorf("with the right: got %v, %v, want x", got, err)
	}
}

// A rejection is reported until the script has worked for a while, or has not been run for a long time.
func TestLane_RefusalExpiry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &lane{}
		want := func(when string, n int) {
			t.Helper()
			all := map[string]error{}
			if l.collectRefusals(all); len(all) != n {
				t.Errorf("%s: got %v, want %d", when, all, n)
			}
		}
		l.recordRefusal(&refusal{name: "a", at: time.Now()})
		l.recordRefusal(&refusal{name: "b", at: time.Now()})
		want("at once", 2)
		l.recordSuccess("a")
		want("after an answer between refusals", 2)
		<-time.After(refusedAtLeast + 1)
		want("without another call", 2)
		l.recordSuccess("a")
		want("after a works", 1)
		<-time.After(refusedAtMost)
		want("long after the last call of b", 0)
	})
}
