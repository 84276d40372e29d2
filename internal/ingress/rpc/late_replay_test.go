package rpc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/testkit"
)

// lateReplayBackend finds the original notification only as the call ends, which leaves no time to read it.
type lateReplayBackend struct{ slowBackend }

func (*lateReplayBackend) Accept(ctx context.Context, _ notifier.Request) (notifier.Accepted, error) {
	<-ctx.Done()
	return notifier.Accepted{}, nil
}

func (a *lateReplayBackend) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	return testkit.AcceptEach(ctx, reqs, a.Accept)
}

// Without a wait, only the ledger can have used up the deadline.
func TestSend_DeadlineWithoutWaitCountsAsFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		backend := new(lateReplayBackend)
		server := newTestServer(func(cfg *calls.Config) {
			backend.configure(cfg)
			cfg.Accepter = backend
		})
		client := server.startAtDistance(t, time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := client.Send(ctx, newSendRequest("a")); status.Code(err) != codes.DeadlineExceeded {
			t.Errorf("got %v, want %v", err, codes.DeadlineExceeded)
		}
		time.Sleep(time.Second)
		backend.wantCounts(t, 0, 1)
	})
}
