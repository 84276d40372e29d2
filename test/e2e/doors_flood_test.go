package e2e

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// stuck is the body of a call whose message never arrives whole.
type stuck struct {
	begun io.Reader
	// sent is told when all has been taken that there is; rest ends the body.
	sent func()
	rest <-chan struct{}
}

func (s *stuck) Read(b []byte) (int, error) {
	if n, err := s.begun.Read(b); err == nil {
		return n, nil
	}
	if s.sent != nil {
		s.sent()
		s.sent = nil
	}
	<-s.rest
	return 0, io.ErrUnexpectedEOF
}

// stalled are calls whose messages do not arrive.
type stalled struct {
	cancel context.CancelFunc
	all    sync.WaitGroup

	mu sync.Mutex
	// answers counts those that were refused, by their status in gRPC.
	answers map[string]int
}

// refused is how many were answered so far.
func (s *stalled) refused() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, of := range s.answers {
		n += of
	}
	return n
}

// stall begins calls whose messages say to be large, and sends so many bytes of each. It
// returns when all of them have been sent or refused.
func stall(t *testing.T, addr string, calls, size int) *stalled {
	t.Helper()
	protocols := &http.Protocols{}
	protocols.SetUnencryptedHTTP2(true)
	transport := &http.Transport{Protocols: protocols}
	ctx, cancel := context.WithCancel(t.Context())
	s := &stalled{cancel: cancel, answers: map[string]int{}}
	t.Cleanup(func() {
		s.end()
		transport.CloseIdleConnections()
	})
	var under sync.WaitGroup
	for range calls {
		under.Add(1)
		s.all.Go(func() {
			arrived := sync.OnceFunc(under.Done)
			defer arrived()
			head := binary.BigEndian.AppendUint32([]byte{0}, 256<<10)
			body := &stuck{io.MultiReader(bytes.NewReader(head), strings.NewReader(strings.Repeat("x", size))), arrived, ctx.Done()}
			status := sendBody(ctx, transport, addr, body)
			if ctx.Err() != nil {
				return
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.answers[status]++
		})
	}
	under.Wait()
	return s
}

func (s *stalled) end() {
	s.cancel()
	s.all.Wait()
}

// sendBody makes a call of Send and returns its status, or why there is none.
func sendBody(ctx context.Context, by http.RoundTripper, addr string, body io.Reader) string {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+notifierv1.NotifierService_Send_FullMethodName, body)
	if err != nil {
		return err.Error()
	}
	req.Header.Set("Content-Type", "application/grpc")
	req.Header.Set("Te", "trailers")
	res, err := by.RoundTrip(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()
	_, _ = io.Copy(io.Discard, res.Body) // the status stands behind it, or in the header
	return res.Header.Get("Grpc-Status") + res.Trailer.Get("Grpc-Status")
}

// servesBoth sends notifications by gRPC, and a copy of each by HTTP, and wants all of
// them taken.
func servesBoth(t *testing.T, s *server, service notifierv1.NotifierServiceClient, hook, when string) {
	t.Helper()
	for i := range 10 {
		m := &notifierv1.SendRequest{Key: fmt.Sprint(when, i), Type: "note", Recipient: "u_1", Data: `{"text": "hello"}`,
			To: &notifierv1.Addresses{Webhook: []*notifierv1.WebhookAddress{{Url: hook}}}}
		if _, again, err := copyByGRPC(t.Context(), service, m); err != nil || again {
			t.Errorf("%s, by gRPC: got %v, again %v, want it accepted", when, err, again)
		}
		if got, again, err := s.copyByHTTP(m); err != nil || again || !got.replayed {
			t.Errorf("%s, by HTTP: got %+v, %v, want a repeat", when, got, err)
		}
	}
}

// More messages are on their way than the server takes at once, and connections stand
// that say nothing. It refuses the oldest, its memory has a bound, and whoever else calls
// is served by both protocols.
func TestDoors_FloodByGRPC(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	dir := installation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderSendFirst, 0)})
	listenForGRPC(t, dir)
	s := newServer(t, buildBinary(t), dir)
	s.start()
	service, addr := s.service(), s.wire()
	honest := func(when string) { servesBoth(t, s, service, sim.HTTPURL()+"/hooks/1", when) }
	for range sized(100, 3000) {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	honest("among silent connections")
	calls := sized(1100, 1900) // each may dial, and an address has 2,048 connections
	flood := stall(t, addr, calls, sized(4<<10, 250<<10))
	testkit.Eventually(t, "all beyond 1,024 are refused", func() bool { return flood.refused() >= calls-1024 })
	honest("among messages that do not arrive")
	// 1,024 messages of 320 KiB, and as much for all else.
	if heap := s.metric("go_memstats_heap_inuse_bytes"); heap > float64(sized(200<<20, 640<<20)) {
		t.Errorf("the server has %.0f MiB in use", heap/(1<<20))
	} else {
		t.Logf("the server has %.0f MiB in use", heap/(1<<20))
	}
	flood.end()
	for status, n := range flood.answers {
		if status != "14" && status != "3" { // there was no room for it, or its time was over
			t.Errorf("%d calls ended with %s, want UNAVAILABLE or INVALID_ARGUMENT", n, status)
		}
	}
	honest("afterwards")
}

// What is too large is refused at once, however it is packed.
func TestDoors_OversizedByGRPC(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	dir := installation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderSendFirst, 0)})
	listenForGRPC(t, dir)
	s := newServer(t, buildBinary(t), dir)
	s.start()
	service := s.service()
	for _, tc := range []struct {
		size    int
		options []grpc.CallOption
		want    codes.Code
	}{
		{300 << 10, nil, codes.InvalidArgument},
		{300 << 10, []grpc.CallOption{grpc.UseCompressor(gzip.Name)}, codes.InvalidArgument},
		{32 << 20, nil, codes.ResourceExhausted},
		{32 << 20, []grpc.CallOption{grpc.UseCompressor(gzip.Name)}, codes.ResourceExhausted},
	} {
		_, err := service.Send(t.Context(), &notifierv1.SendRequest{Key: "k", Type: "note", Data: strings.Repeat(" ", tc.size)}, tc.options...)
		if got := status.Code(err); got != tc.want {
			t.Errorf("%d bytes, %d options: got %v, want %v", tc.size, len(tc.options), err, tc.want)
		}
	}
	if heap := s.metric("go_memstats_heap_sys_bytes"); heap > 128<<20 {
		t.Errorf("the server took %.0f MiB for them", heap/(1<<20))
	}
}
