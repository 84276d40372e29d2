package rpc

import (
	"bytes"
	"context"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/testkit"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// slowBackend accepts notifications that never finish. Its writes and reads take the given times.
type slowBackend struct {
	calls.Backend
	writeTime, readTime time.Duration
	rejections          atomic.Int64
	metrics             *prometheus.Registry
}

func (b *slowBackend) configure(cfg *calls.Config) {
	b.metrics = prometheus.NewRegistry()
	cfg.Registerer = b.metrics
	cfg.Accepter = b
	b.Backend = cfg.Backend
	cfg.Backend = b
}

// useLedger takes d, or fails like a ledger if ctx's deadline comes first.
func useLedger(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	if ctx.Err() != nil {
		return &notifier.Error{Code: notifier.CodeLedgerUnavailable, Err: context.DeadlineExceeded}
	}
	return nil
}

func (b *slowBackend) Accept(ctx context.Context, _ notifier.Request) (notifier.Accepted, error) {
	return notifier.Accepted{}, useLedger(ctx, b.writeTime)
}

func (b *slowBackend) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	return testkit.AcceptEach(ctx, reqs, b.Accept)
}

func (b *slowBackend) Notification(ctx context.Context, _ string, _ notifier.ID) (*notifier.Notification, error) {
	return &notifier.Notification{}, useLedger(ctx, b.readTime)
}

func (b *slowBackend) WaitResult(ctx context.Context, _ string, _ notifier.ID) (*notifier.Notification, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (b *slowBackend) RecordRejection(_, _, _ string, _ *notifier.Error) { b.rejections.Add(1) }

// wantCounts checks the numbers of rejected requests and of server failures.
func (b *slowBackend) wantCounts(t *testing.T, rejections, failures int64) {
	t.Helper()
	synctest.Wait()
	families, err := b.metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var failed int64
	for _, family := range families {
		if family.GetName() != "notifier_failed_requests_total" {
			continue
		}
		for _, series := range family.Metric {
			failed += int64(series.Counter.GetValue())
		}
	}
	if rejected := b.rejections.Load(); rejected != rejections || failed != failures {
		t.Errorf("got %d rejections and %d failures, want %d and %d", rejected, failed, rejections, failures)
	}
}

func TestSend_Deadline(t *testing.T) {
	t.Parallel()
	const deadline = 5 * time.Second
	for name, tc := range map[string]struct {
		write, wait, read time.Duration
		code              codes.Code
		failures          int64
	}{
		"ends during the wait":             {wait: 2 * deadline, code: codes.DeadlineExceeded},
		"equals the wait":                  {write: time.Millisecond, wait: deadline, code: codes.DeadlineExceeded},
		"ends after the wait":              {wait: time.Second, code: codes.OK},
		"ledger stalls before the wait":    {write: time.Hour, wait: deadline, code: codes.DeadlineExceeded, failures: 1},
		"ledger stalls after a short wait": {wait: time.Second, read: time.Hour, code: codes.DeadlineExceeded, failures: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				backend := &slowBackend{writeTime: tc.write, readTime: tc.read}
				client := newTestServer(backend.configure).startAtDistance(t, time.Millisecond)
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				defer cancel()
				req := newSendRequest("a")
				req.Wait = durationpb.New(tc.wait)
				if _, err := client.Send(ctx, req); status.Code(err) != tc.code {
					t.Errorf("got %v, want %v", err, tc.code)
				}
				time.Sleep(time.Second)
				backend.wantCounts(t, 0, tc.failures)
			})
		})
	}
}

func TestLimits_MessageTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		backend := &slowBackend{}
		stream := openIdleStream(t, newTestServer(backend.configure).start(t))
		start := time.Now()
		err := stream.RecvMsg(&notifierv1.SendResponse{})
		wantStatus(t, "a message that never arrives", err, codes.Unavailable, notifier.CodeOverloaded, "")
		if took := time.Since(start); took != arrivalTimeout {
			t.Errorf("got a response after %v, want %v", took, arrivalTimeout)
		}
		backend.wantCounts(t, 1, 0)
	})
}

// With HTTP/2's default connection window, these uploads would take longer than arrivalTimeout.
func TestSend_LargeRequestsFromDistantClient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		client := newTestServer(new(slowBackend).configure).startAtDistance(t, 300*time.Millisecond)
		var uploads sync.WaitGroup
		for range 20 {
			uploads.Go(func() {
				req := newSendRequest("a")
				req.Data = "{" + strings.Repeat(" ", 240<<10) + "}"
				if _, err := client.Send(t.Context(), req); err != nil {
					t.Error(err)
				}
			})
		}
		uploads.Wait()
	})
}

// startAtDistance serves until the test ends, and returns a client whose writes take roundTrip to reach the server.
func (s *testServer) startAtDistance(t *testing.T, roundTrip time.Duration) notifierv1.NotifierServiceClient {
	t.Helper()
	s.start(t)
	var link sync.WaitGroup
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		server, err := s.l.DialContext(ctx)
		if err != nil {
			return nil, err
		}
		client, proxy := net.Pipe()
		link.Go(func() { _, _ = io.Copy(proxy, server) })
		link.Go(func() { copyWithDelay(server, proxy, roundTrip) })
		return client, nil
	}
	conn, err := grpc.NewClient("passthrough:localhost", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(dial))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = conn.Close()
		link.Wait()
	})
	return notifierv1.NewNotifierServiceClient(conn)
}

// copyWithDelay copies src to dst with a fixed latency and unlimited bandwidth, and then closes dst.
func copyWithDelay(dst io.WriteCloser, src io.Reader, delay time.Duration) {
	type packet struct {
		due  time.Time
		data []byte
	}
	packets := make(chan packet, 1<<12)
	go func() {
		defer close(packets)
		buf := make([]byte, 64<<10)
		for {
			n, err := src.Read(buf)
			if err != nil {
				return
			}
			packets <- packet{time.Now().Add(delay), bytes.Clone(buf[:n])}
		}
	}()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		_, _ = dst.Write(p.data)
	}
	_ = dst.Close()
}
