package service_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// A dry run's memory does not grow with the number of addresses that share a content. The test is not parallel, because
// it counts the allocations of the whole process.
func TestDryRun_HoldsRepeatedContentOnce(t *testing.T) {
	const (
		addresses = 90
		textSize  = 110_000
	)
	settings := simulatedAccounts(startSimulator(t), "")
	n := startNode(t, settings, "email")
	var text strings.Builder
	for text.Len() < textSize {
		text.WriteString(rand.Text()) // compresses badly
	}
	noError(t, os.WriteFile(filepath.Join(n.dir, "templates/note/email.yaml"), []byte("subject: Hi\ntext: "+text.String()), 0o600))
	n.reload(settings)
	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	noError(t, err)
	defer conn.Close()

	// A bcc address gets a different content, so that equal contents are not adjacent.
	alternating := func(count int) string {
		var pairs []string
		for i := range count / 2 {
			pairs = append(pairs, fmt.Sprintf(`{"address": "a%d@example.com"}, {"address": "b%[1]d@example.com", "role": "bcc"}`, i))
		}
		return `"email": [` + strings.Join(pairs, ", ") + "]"
	}
	post := func(path, body string) {
		res, err := http.Post(n.URL()+path, "application/json", strings.NewReader(body))
		noError(t, err)
		defer res.Body.Close()
		if _, err := io.Copy(io.Discard, res.Body); err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("%s: got %s, %v", path, res.Status, err)
		}
	}
	call := func(to string, options ...grpc.CallOption) (*notifierv1.DryRunResponse, error) {
		in := new(notifierv1.DryRunRequest)
		noError(t, protojson.Unmarshal([]byte(`{"notification": `+notificationJSON("claim_first", "a", to)+`}`), in))
		return notifierv1.NewDryRunServiceClient(conn).DryRun(t.Context(), in, options...)
	}
	// The client refuses the response, so that its own copy is not counted.
	callAndRefuse := func(to, compressor string) {
		if _, err := call(to, grpc.UseCompressor(compressor), grpc.MaxCallRecvMsgSize(1)); status.Code(err) != codes.ResourceExhausted {
			t.Fatalf("got %v, want a response that is too large for the client", err)
		}
	}
	for name, dryRun := range map[string]func(to string){
		"HTTP": func(to string) { post("/v1/notifications?dry_run=true", notificationJSON("claim_first", "a", to)) },
		"fan-out": func(to string) {
			post("/v1/fanouts", `{"dry_run": true, "type": "claim_first", "key": "f", "recipients": [{"recipient": "u", "to": {`+to+`}}]}`)
		},
		"gRPC":           func(to string) { callAndRefuse(to, "identity") },
		"gRPC with gzip": func(to string) { callAndRefuse(to, "gzip") },
	} {
		few := allocatedBy(func() { dryRun(alternating(2)) })
		many := allocatedBy(func() { dryRun(alternating(addresses)) })
		t.Logf("%s: %d kB for 2 addresses, and %d kB for %d", name, few/1000, many/1000, addresses)
		if many > few+addresses*textSize/2 {
			t.Errorf("%s: the content is copied for each address", name)
		}
	}

	got, err := call(alternating(4), grpc.UseCompressor("gzip"))
	noError(t, err)
	if len(got.Contents) != 4 || len(got.Notification.Deliveries) != 4 {
		t.Fatalf("got %d contents and %d deliveries, want 4 of each", len(got.Contents), len(got.Notification.Deliveries))
	}
	for i, content := range got.Contents {
		isBcc := i%2 == 1
		if !strings.Contains(content, text.String()) || strings.Contains(content, `"to":`) != isBcc {
			t.Errorf("content %d is not that of its delivery", i)
		}
	}
}

// allocatedBy returns the number of bytes that the process allocates while f runs.
func allocatedBy(f func()) uint64 {
	// Two collections empty the buffer pools, which would hide an allocation.
	runtime.GC()
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
