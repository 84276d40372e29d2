package bench

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/pprof/profile"
)

func TestPartsOf(t *testing.T) {
	t.Parallel()
	p := &profile.Profile{SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}}}
	for _, c := range []struct {
		times int64
		stack []string // the innermost function first
		want  string
	}{
		{1, []string{"encoding/json.Marshal", module + "internal/ingress/api.write", "net/http.(*conn).serve"}, partAPI},
		{2, []string{"syscall.Syscall", "net/http.(*conn).serve"}, partAPI},
		{4, []string{"runtime.mapaccess1", module + "delivery.(*Engine).Accept", module + "internal/ingress/api.accept", "net/http.(*conn).serve"}, partEngine},
		{8, []string{"modernc.org/sqlite/lib.Xsqlite3_step", module + "internal/storage/sqlite.(*conn).exec", module + "delivery.(*batcher[go.shape.*uint8]).flush"}, partLedger},
		{16, []string{"internal/poll.(*FD).Write", "crypto/tls.(*Conn).Write", "golang.org/x/net/http2.(*ClientConn).roundTrip", "net/http.(*Client).do", module + "channels/apns.(*Sender).Send"}, partPush},
		{32, []string{"runtime.gcAssistAlloc", "runtime.mallocgc", module + "internal/ingress/api.decode"}, partGarbage},
		{64, []string{"runtime.futex", "runtime.schedule", "runtime.mcall"}, partScheduler},
		{128, []string{"runtime.copystack", "runtime.newstack", module + "delivery.(*work).run"}, partScheduler},
		{256, []string{"main.main"}, partRest},
		{512, []string{module + "internal/ingress/apiclient.Call"}, partRest}, // shares a prefix with package api
		{1024, []string{"github.com/redis/go-redis/v9.(*Client).process", module + "claims.(*Redis).Acquire"}, partRedis},
	} {
		s := &profile.Sample{Value: []int64{c.times}}
		for _, name := range c.stack {
			f := &profile.Function{ID: uint64(len(p.Function) + 1), Name: name}
			at := &profile.Location{ID: f.ID, Line: []profile.Line{{Function: f}}}
			p.Function, p.Location, s.Location = append(p.Function, f), append(p.Location, at), append(s.Location, at)
		}
		p.Sample = append(p.Sample, s)
		if got := componentOf(s); got != c.want {
			t.Errorf("%v: got %s, want %s", c.stack, got, c.want)
		}
	}
	var b bytes.Buffer
	if err := p.Write(&b); err != nil {
		t.Fatal(err)
	}
	read, err := profile.Parse(&b)
	if err != nil {
		t.Fatal(err)
	}
	want := Parts{Side: "a", Samples: 2047, Parts: []Part{
		{partAPI, 3}, {partEngine, 4}, {partLedger, 8}, {partRedis, 1024}, {partPush, 16}, {partGarbage, 32}, {partScheduler, 192}, {partRest, 768}}}
	if diff := cmp.Diff(want, splitCPUTime("a", read, 2047)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
