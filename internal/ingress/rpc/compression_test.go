package rpc_test

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// Compressed messages are accepted, and the size limit applies after decompression.
func TestCall_Compressed(t *testing.T) {
	t.Parallel()
	w := newEngineHarness(t)
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer nk_all")
	for size, want := range map[int]codes.Code{1: codes.OK, 1 << 20: codes.ResourceExhausted} {
		in := &notifierv1.ListRequest{Recipient: new(string(make([]byte, size)))}
		_, err := notifierv1.NewNotifierServiceClient(w.conn).List(ctx, in, grpc.UseCompressor(gzip.Name))
		if got := status.Code(err); got != want {
			t.Errorf("%d bytes: got %v, want %v", size, err, want)
		}
	}
}
