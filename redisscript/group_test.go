package redisscript

import (
	"context"
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit/servertest"
)

// echo returns each call's argument, and fails if one is "bad".
var echo = Together("echo.lua", `
local answers = {}
for i, key in ipairs(KEYS) do
  if ARGV[i] == 'bad' then error('no such word') end
  answers[i] = redis.call('INCR', key) > 0 and ARGV[i] ~= '' and ARGV[i]
end
return answers`)

func echoCalls(ctx context.Context, name string, words ...string) []*call {
	batch := make([]*call, len(words))
	for i, w := range words {
		batch[i] = &call{ctx: ctx, until: time.Now().Add(time.Minute), script: echo, keys: []string{name + strconv.Itoa(i)},
			args: []any{w}, mode: retryMode{withSource: true}, done: make(chan struct{})}
	}
	return batch
}

func TestTogether_EachGetsItsOwn(t *testing.T) {
	t.Parallel()
	server, cluster := servertest.SharedRedis(t).URL(), servertest.SharedRedisCluster(t).URL()
	for name, c := range map[string]struct {
		url    string
		words  []string
		groups int
		want   []any
		err    error
	}{
		"one":                  {server, []string{"a"}, 1, []any{"a"}, nil},
		"several":              {server, []string{"a", "", "c"}, 1, []any{"a", nil, "c"}, nil},
		"more than a group":    {server, make([]string, callsPerGroup+1), 2, make([]any, callsPerGroup+1), nil},
		"one of several fails": {server, []string{"a", "bad"}, 1, []any{nil, nil}, errGroupFailed},
		"slots of a cluster":   {cluster, []string{"a", "b", "c"}, 3, []any{"a", "b", "c"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRunner(t, c.url)
			batch := echoCalls(t.Context(), t.Name(), c.words...)
			if n := len(r.groupCalls(batch)); n != c.groups {
				t.Errorf("%d commands, want %d", n, c.groups)
			}
			r.sendPipeline(batch)
			var got []any
			for _, call := range batch {
				<-call.done
				if a := call.result; !errors.Is(a.err, c.err) {
					t.Errorf("got the error %v, want %v", a.err, c.err)
				}
				got = append(got, call.result.value)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("answers (-want +got):\n%s", diff)
			}
		})
	}
}

// A failing call does not fail the other calls of its group.
func TestTogether_OneFails(t *testing.T) {
	t.Parallel()
	r := newRunner(t, servertest.SharedRedis(t).URL())
	l := r.defaultLane
	l.pipelines = maxPipelines // send nothing until all calls are queued
	words := []string{"a", "bad", "c"}
	type said struct {
		word string
		got  any
		err  error
	}
	all := make(chan said)
	for _, w := range words {
		go func() {
			got, err := r.Run(t.Context(), echo, []string{t.Name() + w}, w)
			all <- said{w, got, err}
		}()
	}
	for queued := 0; queued < len(words); {
		l.mu.Lock()
		queued = len(l.queue)
		l.mu.Unlock()
		runtime.Gosched()
	}
	go r.runPipelines(l)
	for range words {
		s := <-all
		switch {
		case s.word == "bad" && (!errors.Is(s.err, ErrRefused) || !strings.Contains(s.err.Error(), "no such word")):
			t.Errorf("bad: got %v, %v, want %v with what the script said", s.got, s.err, ErrRefused)
		case s.word != "bad" && (s.err != nil || s.got != s.word):
			t.Errorf("%s: got %v, %v, want its word", s.word, s.got, s.err)
		}
	}
}
