package features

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
	"github.com/notifier/notifier/internal/testkit/e2e"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// stalledBody is a request body that never completes.
type stalledBody struct {
	begun io.Reader
	// sent is called once the available bytes have been read. Closing rest ends the body.
	sent func()
	rest <-chan struct{}
}

func (s *stalledBody) Read(b []byte) (int, error) {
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

// stalledCalls is a set of gRPC calls whose messages never complete.
type stalledCalls struct {
	cancel context.CancelFunc
	all    sync.WaitGroup

	mu sync.Mutex
	// statuses counts the rejected calls by gRPC status code.
	statuses map[string]int
}

func (s *stalledCalls) countRejected() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, of := range s.statuses {
		n += of
	}
	return n
}

// startStalledCalls starts calls that announce a large message but send only size bytes of it. It
// returns once each has sent its bytes or been rejected.
func startStalledCalls(t *testing.T, addr string, calls, size int) *stalledCalls {
	t.Helper()
	protocols := &http.Protocols{}
	protocols.SetUnencryptedHTTP2(true)
	transport := &http.Transport{Protocols: protocols}
	ctx, cancel := context.WithCancel(t.Context())
	s := &stalledCalls{cancel: cancel, statuses: map[string]int{}}
	t.Cleanup(func() {
		s.cancelAll()
		transport.CloseIdleConnections()
	})
	var under sync.WaitGroup
	for range calls {
		under.Add(1)
		s.all.Go(func() {
			arrived := sync.OnceFunc(under.Done)
			defer arrived()
			head := binary.BigEndian.AppendUint32([]byte{0}, 256<<10)
			body := &stalledBody{io.MultiReader(bytes.NewReader(head), strings.NewReader(strings.Repeat("x", size))), arrived, ctx.Done()}
			status := sendRawGRPCBody(ctx, transport, addr, body)
			if ctx.Err() != nil {
				return
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			s.statuses[status]++
		})
	}
	under.Wait()
	return s
}

func (s *stalledCalls) cancelAll() {
	s.cancel()
	s.all.Wait()
}

// sendRawGRPCBody calls Send with a raw body, and returns the gRPC status or the transport error.
func sendRawGRPCBody(ctx context.Context, by http.RoundTripper, addr string, body io.Reader) string {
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
	_, _ = io.Copy(io.Discard, res.Body) // the status may be in the trailer
	return res.Header.Get("Grpc-Status") + res.Trailer.Get("Grpc-Status")
}

// checkBothProtocolsServed sends notifications over gRPC and replays each over HTTP.
func checkBothProtocolsServed(t *testing.T, s *e2e.Server, service notifierv1.NotifierServiceClient, hook, when string) {
	t.Helper()
	for i := range 10 {
		m := &notifierv1.SendRequest{Key: fmt.Sprint(when, i), Type: "note", Recipient: "u_1", Data: `{"text": "hello"}`,
			To: &notifierv1.Addresses{Webhook: []*notifierv1.WebhookAddress{{Url: hook}}}}
		if _, again, err := sendGRPC(t.Context(), service, m); err != nil || again {
			t.Errorf("%s, by gRPC: got %v, again %v, want it accepted", when, err, again)
		}
		if got, again, err := sendHTTP(s, m); err != nil || again || !got.replayed {
			t.Errorf("%s, by HTTP: got %+v, %v, want a replay", when, got, err)
		}
	}
}

// Under a flood of idle connections and incomplete messages, the server rejects the oldest calls,
// limits its memory, and still serves other clients over both protocols.
func TestGRPC_Flood(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	e2e.ListenForGRPC(t, dir)
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	service, addr := s.GRPCClient(), s.GRPCAddr()
	honest := func(when string) { checkBothProtocolsServed(t, s, service, sim.HTTPURL()+"/hooks/1", when) }
	for range e2e.ByScale(100, 3000) {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	honest("among silent connections")
	calls := e2e.ByScale(1100, 1900) // each call may open a connection, and the limit is 2,048 per address
	flood := startStalledCalls(t, addr, calls, e2e.ByScale(4<<10, 250<<10))
	testkit.Eventually(t, "all beyond 1,024 are refused", func() bool { return flood.countRejected() >= calls-1024 })
	honest("among messages that do not arrive")
	// Allow 1,024 messages of 320 KiB, and as much again for everything else.
	if heap := s.Metric("go_memstats_heap_inuse_bytes"); heap > float64(e2e.ByScale(200<<20, 640<<20)) {
		t.Errorf("the server has %.0f MiB in use", heap/(1<<20))
	} else {
		t.Logf("the server has %.0f MiB in use", heap/(1<<20))
	}
	flood.cancelAll()
	for status, n := range flood.statuses {
		if status != "14" { // evicted or timed out
			t.Errorf("%d calls ended with %s, want UNAVAILABLE", n, status)
		}
	}
	honest("afterwards")
}

// An oversized message is rejected without being buffered, whether or not it is compressed.
func TestGRPC_Oversized(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0)})
	e2e.ListenForGRPC(t, dir)
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	service := s.GRPCClient()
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
	if heap := s.Metric("go_memstats_heap_sys_bytes"); heap > 128<<20 {
		t.Errorf("the server took %.0f MiB for them", heap/(1<<20))
	}
}
