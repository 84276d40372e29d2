package features

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

func TestAttachments(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			limit := e2e.ByScale(300<<10, notifier.MaxAttachmentBytes)
			w := newFileWorld(t, ledger, limit)
			w.testStoredOnce(t)
			w.testConcurrentUploads(t, limit)
			w.testLimits(t, limit)
		})
	}
}

// An attachment is stored once. Every address, retry and redrive gets the file from the original request, even after
// the server is killed.
func (w *fileWorld) testStoredOnce(t *testing.T) {
	file, before := randomFile(e2e.ByScale(300<<10, 5<<20)), w.ledgerBytes(t)
	m := fileMessage("failing", file)
	for i := range e2e.ByScale(9, 99) {
		m.To.Email = append(m.To.Email, client.Email{Address: fmt.Sprintf("r%d@example.com", i)})
	}
	first, err := w.api.Send(t.Context(), m)
	if err != nil {
		t.Fatal(err)
	}
	n := w.awaitFinishedByKey(t, m.Key)
	if want := []notifier.AttachmentView{{Filename: "領収書.pdf", ContentType: "application/pdf", Size: len(file)}}; !slices.Equal(n.Attachments, want) {
		t.Errorf("got attachments %v, want %v", n.Attachments, want)
	}
	w.logPeakMemory(t, "one notification")
	w.Kill()
	w.Start()
	w.createClient()
	m.Attachments[0].Content = randomFile(len(file))
	if got, err := w.api.Send(t.Context(), m); err != nil || got.ID != first.ID || !slices.Equal(got.Ignored, []string{"attachments"}) {
		t.Errorf("replay with another file: got %+v, %v", got, err)
	}
	redrive := client.Request{Method: http.MethodPost, Path: "/v1/deliveries/" + n.Deliveries[0].ID.String() + "/redrive", Body: []byte("{}")}
	if _, err := w.api.Do(t.Context(), redrive); err != nil {
		t.Fatal(err)
	}
	w.awaitFinishedByKey(t, m.Key)
	w.wantCopies(t, failingAddress, 3, file)
	for _, to := range m.To.Email[1:] {
		w.wantCopies(t, to.Address, 1, file)
	}
	growth := w.ledgerBytes(t) - before
	t.Logf("%d bytes to %d addresses grew the ledger by %d bytes", len(file), len(m.To.Email), growth)
	if growth > len(file)+1<<20 {
		t.Error("the file was stored more than once")
	}
}

// Concurrent uploads beyond the node's memory budget get a retryable error, and each email is sent once.
func (w *fileWorld) testConcurrentUploads(t *testing.T, size int) {
	file, service := randomFile(size), w.GRPCClient()
	for _, protocol := range []string{"http", "grpc"} {
		var uploads sync.WaitGroup
		keys := make([]string, e2e.ByScale(3, 50))
		for i := range keys {
			keys[i] = fmt.Sprint(protocol, i)
			uploads.Go(func() {
				var err error
				if protocol == "http" {
					_, err = w.api.Send(t.Context(), fileMessage(keys[i], file))
				} else {
					err = sendFileByGRPC(t, service, keys[i], file)
				}
				if err != nil {
					t.Errorf("%s: %v", keys[i], err)
				}
			})
		}
		uploads.Wait()
		for _, key := range keys {
			w.awaitFinishedByKey(t, key)
			w.wantCopies(t, key+"@example.com", 1, file)
		}
		w.logPeakMemory(t, fmt.Sprint(len(keys), " uploads by ", protocol))
	}
}

func (w *fileWorld) testLimits(t *testing.T, limit int) {
	for size, code := range map[int]notifier.Code{limit + 1: notifier.CodePayloadTooLarge, 13 << 20: notifier.CodeRequestTooLarge} {
		_, err := w.api.Send(t.Context(), fileMessage("large", make([]byte, size)))
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Status != http.StatusRequestEntityTooLarge || e.Code != code {
			t.Errorf("%d bytes: got %v, want 413 %s", size, err, code)
		}
	}
	// The idempotency key is still unused, and a batch item's file may exceed 256 KiB.
	file := randomFile(300 << 10)
	if got, err := w.api.SendBatch(t.Context(), []client.Message{fileMessage("large", file)}); err != nil || got[0].Replayed {
		t.Fatalf("got %+v, %v; want a new notification", got, err)
	}
	if err := sendFileByGRPC(t, w.GRPCClient(), "gzip", file, grpc.UseCompressor(gzip.Name)); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"large", "gzip"} {
		w.awaitFinishedByKey(t, key)
		w.wantCopies(t, key+"@example.com", 1, file)
	}
}

func sendFileByGRPC(t *testing.T, service notifierv1.NotifierServiceClient, key string, file []byte, options ...grpc.CallOption) (err error) {
	in := &notifierv1.SendRequest{Key: key, Type: "note", Recipient: key,
		To:          &notifierv1.Addresses{Email: []*notifierv1.EmailAddress{{Address: key + "@example.com"}}},
		Attachments: []*notifierv1.Attachment{{Filename: "領収書.pdf", ContentType: "application/pdf", Content: file}}}
	for range 300 {
		if _, err = service.Send(t.Context(), in, options...); status.Code(err) != codes.Unavailable {
			break
		}
		time.Sleep(time.Second)
	}
	return err
}

// awaitFinishedByKey returns a notification once its deliveries have finished.
func (w *fileWorld) awaitFinishedByKey(t *testing.T, key string) (n *notifier.Notification) {
	t.Helper()
	var err error
	if !testkit.Within(e2e.ByScale(time.Minute, 10*time.Minute), func() bool {
		n, err = w.api.GetByKey(t.Context(), key)
		return err != nil || n.State != notifier.StatePending
	}) || err != nil {
		t.Fatalf("%s did not finish: %+v, %v", key, n, err)
	}
	return n
}

// logPeakMemory reports the node's peak resident size in measured runs, which require Linux.
func (w *fileWorld) logPeakMemory(t *testing.T, after string) {
	t.Helper()
	if !e2e.Measured {
		return
	}
	process, err := procfs.NewProc(w.Cmd.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	usage, err := process.NewStatus()
	if t.Logf("peak memory after %s: %d MB", after, usage.VmHWM/1e6); err != nil || usage.VmHWM > 500e6 {
		t.Errorf("want at most 500 MB (error: %v)", err)
	}
}
