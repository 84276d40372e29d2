package rpc_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/rpc"
	"github.com/notifier/notifier/internal/testkit"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// paddedItem returns a valid item with the given amount of white space in its data.
func paddedItem(key string, padding int) *notifierv1.SendRequest {
	return &notifierv1.SendRequest{Key: key, Type: "note", Recipient: "ann", Data: `{"text": "hi"}` + strings.Repeat(" ", padding),
		To: &notifierv1.Addresses{Webhook: []*notifierv1.WebhookAddress{{Url: "https://example.com/sent"}}}}
}

func TestSendBatch(t *testing.T) {
	t.Parallel()
	for _, encoding := range []string{"identity", "gzip"} {
		t.Run(encoding, func(t *testing.T) {
			svc := calls.NewService(newConfig(scriptedEngine{newEngine(t)}, prometheus.NewRegistry()))
			client := notifierv1.NewBatchServiceClient(serveAndDial(t, rpc.New(rpc.Config{Service: svc})))
			send := func(as string, want codes.Code, items ...*notifierv1.SendRequest) []*notifierv1.ItemResult {
				t.Helper()
				ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer nk_"+as)
				out, err := client.SendBatch(ctx, &notifierv1.SendBatchRequest{Notifications: items}, grpc.UseCompressor(encoding))
				if status.Code(err) != want {
					t.Fatalf("got %v, want %s", err, want)
				}
				return out.GetResults()
			}
			small, large := paddedItem("a", 0), paddedItem("a", 200<<10)
			nested := &notifierv1.SendRequest{To: &notifierv1.Addresses{Webhook: make([]*notifierv1.WebhookAddress, calls.MaxBody)}}
			send("operate", codes.PermissionDenied, small)
			send("all", codes.InvalidArgument)
			send("all", codes.InvalidArgument, slices.Repeat([]*notifierv1.SendRequest{small}, calls.MaxBatchItems+1)...)
			send("all", codes.InvalidArgument, small, paddedItem("b", calls.MaxBatchBytes))
			send("all", codes.InvalidArgument, small, nested)
			var release func()
			testkit.Eventually(t, "the budget is released", func() bool {
				release, _ = svc.Limits.Bodies.Reserve(calls.BodyBudget)
				return release != nil
			})
			send("all", codes.Unavailable, large, large)
			release()

			waiting, forbidden := paddedItem("c", 0), paddedItem("d", 0)
			waiting.Wait, forbidden.Type = durationpb.New(1), "once"
			results := send("notes", codes.OK, large, large, paddedItem("", 0), paddedItem("b", calls.MaxBody), waiting, forbidden, paddedItem("fail/rate_limited", 0))
			for i, want := range []string{"", "", "key_required", "request_too_large", "unsupported_field", "forbidden", "rate_limited"} {
				r := results[i]
				if r.Error.GetCode() != want || r.Replayed != (i == 1) || (r.Id == results[0].Id) != (want == "") || r.Error.GetRetryable() != (want == "rate_limited") {
					t.Errorf("item %d: got %v, want code %q", i, r, want)
				}
			}
		})
	}
}
