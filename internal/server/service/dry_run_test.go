package service_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

func TestDryRun(t *testing.T) {
	t.Parallel()
	const dryRun = postNotification + "?dry_run=true"
	sim := startSimulator(t)
	settings, body := simulatedAccounts(sim, "")+"only: [email]\n", notificationJSON("claim_first", "a", addressesWithWebPush(sim))
	n := startNode(t, settings, allChannels...)
	var overHTTP struct{ Contents []json.RawMessage }
	noError(t, json.Unmarshal([]byte(n.expectResponse(`"counts":{"pending":1,"suppressed":5}`, dryRun, body)), &overHTTP))

	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	noError(t, err)
	defer conn.Close()
	client, in := notifierv1.NewDryRunServiceClient(conn), new(notifierv1.DryRunRequest)
	if _, err := client.DryRun(t.Context(), in); status.Code(err) != codes.InvalidArgument {
		t.Errorf("empty request: got %v", err)
	}
	noError(t, protojson.Unmarshal([]byte(`{"notification": `+body+`}`), in))
	overGRPC, err := client.DryRun(t.Context(), in)
	noError(t, err)
	if got := fmt.Sprintf("%s", overHTTP.Contents); got != fmt.Sprint(overGRPC.Contents) || len(overGRPC.Contents) != 6 || !strings.Contains(got, "Hi") {
		t.Errorf("got %s over HTTP and %s over gRPC, want the same six contents", got, overGRPC.Contents)
	}

	n.expectResponse(`"unknown_type"`, dryRun, notificationJSON("other", "a", fiveAddresses))
	for _, query := range []string{"dry_run", "dry_run=", "dry_run=1", "dry_run=false&dry_run=true"} {
		n.expectResponse(`"field":"dry_run"`, postNotification+"?"+query, body)
	}
	flagged := `{"dry_run": true, ` + body[1:]
	for _, request := range [][2]string{
		{postNotification, flagged},
		{"POST /v1/batches?dry_run=true", `{"notifications": [` + body + `]}`},
		{"POST /v1/batches", `{"notifications": [` + body + `], "dry_run": true}`},
		{"POST /v1/batches", `{"notifications": [` + flagged + `]}`},
		{"POST /v1/fanouts?dry_run=true", `{}`},
	} {
		n.expectResponse(`"field":"dry_run"`, request[0], request[1])
	}

	n.expectResponse(`"dry_run":true`, postFanout, `{"dry_run": true, `+fanoutToAnnAndBob("preview")[1:])
	n.expectResponse(`"notifications":[]`, "GET /v1/notifications?type=claim_first", "")
	n.expectResponse(`"repeats":0`, postNotification+"?dry_run=false", body)
	if got := len(sim.Effects()); got != 1 {
		t.Errorf("the provider received %d messages, want only the real one", got)
	}

	for _, permissions := range []string{"scopes: [read]", "scopes: [send], types: [send_first]"} {
		n.reload(settings + fmt.Sprintf("api_keys: [{name: a, tenant: default, %s, sha256: %x}]\n", permissions, sha256.Sum256([]byte("secret"))))
		n.expectResponse(`"forbidden"`, dryRun, body, "Authorization", "Bearer secret")
		if _, err := client.DryRun(metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer secret"), in); status.Code(err) != codes.PermissionDenied {
			t.Errorf("%s: got %v", permissions, err)
		}
	}
}
