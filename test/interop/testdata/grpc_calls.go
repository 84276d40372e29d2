package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/timestamppb"

	pb "github.com/notifier/notifier/proto/notifier/v1"
)

// show prints and returns a response.
func show[T any](response T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%T %v\n", response, response)
	return response
}

func main() {
	server := cmp.Or(os.Getenv("NOTIFIER_GRPC"), "127.0.0.1:8090")
	conn, err := grpc.NewClient(server, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	service, ctx := pb.NewNotifierServiceClient(conn), context.Background()
	if key := os.Getenv("NOTIFIER_API_KEY"); key != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+key)
	}
	// Schedule a notification for tomorrow.
	id := show(service.Send(ctx, &pb.SendRequest{Key: "order-114/shipped", Type: "order_shipped", Recipient: "u_42",
		To:   &pb.Addresses{Email: []*pb.EmailAddress{{Address: "ann@example.com"}}},
		Data: `{"order_id": "114", "carrier": "DHL"}`, SendAt: timestamppb.New(time.Now().AddDate(0, 0, 1))})).Notification.Id
	// Retrieve it by ID and by key, search for it, and cancel it.
	show(service.Get(ctx, &pb.GetRequest{Name: &pb.GetRequest_Id{Id: id}}))
	show(service.Get(ctx, &pb.GetRequest{Name: &pb.GetRequest_Key{Key: "order-114/shipped"}}))
	show(service.List(ctx, &pb.ListRequest{Recipient: new("u_42"), State: "pending"}))
	show(service.Cancel(ctx, &pb.CancelRequest{Name: &pb.CancelRequest_Id{Id: id}, Why: "returned"}))
	// Preview a bulk resolution and a bulk redrive.
	show(service.ResolveAll(ctx, &pb.ResolveAllRequest{Filter: &pb.Filter{State: "unknown"}, Everyone: true, Sent: new(bool), DryRun: true}))
	show(service.RedriveAll(ctx, &pb.RedriveAllRequest{Filter: &pb.Filter{State: "dead"}, Everyone: true, DryRun: true}))
	// Create, list and remove a suppression.
	placed := show(service.Suppress(ctx, &pb.SuppressRequest{Recipient: "u_42", Type: "weekly_digest", Cause: "unsubscribe"}))
	show(service.ListSuppressions(ctx, &pb.ListSuppressionsRequest{Recipient: new("u_42")}))
	show(service.Unsuppress(ctx, &pb.UnsuppressRequest{Id: placed.Suppression.Id, Why: "resubscribed"}))
	// Create, list and end a pause.
	paused := show(service.Pause(ctx, &pb.PauseRequest{Type: "weekly_digest", Why: "wrong content"}))
	show(service.ListPauses(ctx, &pb.ListPausesRequest{}))
	show(service.Resume(ctx, &pb.ResumeRequest{Id: paused.Pause.Id, Why: "corrected"}))
}
