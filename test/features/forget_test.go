package features

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// forgotten is a marker string in the recipient, address and content of every message that the test erases.
const forgotten = "zq7private"

// A recipient is erased while messages are being sent, and the server is killed during the erasure. The CLI then
// completes the erasure.
func TestForget_LeavesNoTrace(t *testing.T) {
	t.Parallel()
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			testForget(t, ledger == "postgres")
		})
	}
}

func testForget(t *testing.T, shared bool) {
	bin, sim := testkit.Binary(t), e2e.StartProviders(t)
	s, stored := startForgetServer(t, bin, sim, shared)
	personal := func(name string, n int) e2e.Message {
		return e2e.Message{Key: fmt.Sprint("k-", n), Type: []string{"note", "digest"}[n%2], Recipient: name, Data: map[string]string{"text": "hello " + name},
			To: map[string][]map[string]string{"webhook": {{"url": fmt.Sprintf("%s/hooks/%s/%d", sim.HTTPURL(), name, n)}}}}
	}
	messages := make([]e2e.Message, e2e.ByScale(240, 1000)) // more than one page
	for i := range messages {
		if messages[i] = personal(forgotten, i); i%3 == 2 {
			messages[i].SendAt = time.Now().Add(30 * time.Minute)
		}
	}
	s.AwaitFinished([]string{s.MustSend(personal("bystander", len(messages)), false)})
	sim.Watch(func(r *simulate.Request) {
		if !containsText(r.Body, forgotten) {
			t.Errorf("the provider received erased content: %q", r.Body)
		}
	})
	sim.SetFaults([]simulate.Fault{{Kind: simulate.FaultHang, Times: 1}})
	batch := s.PostBatch(messages[20:])
	var racing sync.WaitGroup
	racing.Go(func() {
		for _, m := range messages[:20] {
			if _, err := s.Send(m); err != nil {
				t.Error(err)
			}
		}
	})
	defer racing.Wait()
	testkit.Eventually(t, "sending has begun", func() bool { return len(sim.Effects()) > 5 })
	forget := func() *exec.Cmd {
		return exec.CommandContext(t.Context(), bin, "forget", "-recipient", forgotten, "-yes", "-server", s.URL())
	}
	interrupted := forget()
	if err := interrupted.Start(); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "erasure has begun", func() bool {
		n, ok := s.GetNotification(batch[len(batch)-1].ID)
		return ok && n.Recipient == ""
	})
	s.Kill()
	_, _ = interrupted.Process.Kill(), interrupted.Wait()
	s.Start()
	racing.Wait()
	t.Logf("after the restart: %v", forgetByGRPC(t, s))
	out, err := forget().CombinedOutput()
	if t.Logf("rerun: %s", out); err != nil {
		t.Fatal(err)
	}

	for _, r := range s.PostBatch(messages) {
		if r.Status != http.StatusOK {
			t.Fatalf("got %+v, want a replay", r)
		}
	}
	var feed json.RawMessage
	testkit.Eventually(t, "the feed has the cancellations", func() bool {
		_, err := s.RequestJSON(http.MethodGet, "/v1/events?limit=1000", "", &feed)
		return err == nil && bytes.Contains(feed, []byte(notifier.ReasonForgotten))
	})
	for place, data := range map[string][]byte{"ledger": stored(), "event feed": feed} {
		if containsText(data, forgotten) || !containsText(data, "bystander") {
			t.Errorf("the %s must contain the bystander's data and none of the forgotten recipient's", place)
		}
	}
	if strings.Contains(s.ReadLog(), forgotten) {
		t.Error("the log contains the forgotten recipient's data")
	}
	checkOneDeliveryPerAddress(t, sim.Effects()[1:])
}

// checkOneDeliveryPerAddress checks that each address received only one delivery.
func checkOneDeliveryPerAddress(t *testing.T, effects []simulate.Entry) {
	deliveries := map[string]string{}
	for _, e := range effects {
		if first, ok := deliveries[e.Address]; ok && first != e.Delivery || !strings.Contains(e.Address, forgotten) {
			t.Errorf("the provider received a misaddressed or duplicate message: %+v", e)
		}
		deliveries[e.Address] = e.Delivery
	}
}

// containsText reports whether data contains text, either literally or in the hexadecimal form in which pg_dump
// writes binary columns.
func containsText(data []byte, text string) bool {
	return bytes.Contains(data, []byte(text)) || bytes.Contains(data, hex.AppendEncode(nil, []byte(text)))
}

func forgetByGRPC(t *testing.T, s *e2e.Server) *notifierv1.ForgetResponse {
	conn, err := grpc.NewClient(s.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	got, err := notifierv1.NewPrivacyServiceClient(conn).Forget(t.Context(), &notifierv1.ForgetRequest{Recipient: forgotten})
	if err != nil || got.InFlight > 0 && got.NextCursor == "" {
		t.Fatalf("got %v, %v, want a cursor while notifications are in flight", got, err)
	}
	return got
}

// startForgetServer starts a server with an event feed. stored returns the bytes of its ledger.
func startForgetServer(t *testing.T, bin string, sim *simulate.Server, shared bool) (s *e2e.Server, stored func() []byte) {
	shortLease := strings.NewReplacer("send_timeout: 1m", "send_timeout: 2s", "lease: 2m", "lease: 3s")
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{
		"note": shortLease.Replace(e2e.QuickPolicy(notifier.OrderSendFirst, 1000)), "digest": shortLease.Replace(e2e.QuickPolicy(notifier.OrderClaimFirst, 1000))})
	e2e.ListenForGRPC(t, dir)
	read := func(name string) []byte {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	testkit.WriteFiles(t, dir, map[string]string{e2e.ConfigName: string(read(e2e.ConfigName)) + "tenants: {default: {events: {}}}\nretention: {content: 1h, records: 48h}\n"})
	if !shared {
		s = e2e.NewServer(t, bin, dir)
		s.Start()
		return s, func() []byte {
			return testkit.WithDecompressed(append(read("notifier.db-wal"), read("notifier.db")...))
		}
	}
	database := e2e.LedgerDatabase(t)
	s = e2e.NewCluster(t, bin, dir, 1, database, database, servertest.SharedRedis(t).URL()).Nodes[0]
	migrate := exec.Command(bin, "migrate", "-events")
	migrate.Dir, migrate.Env = s.Dir, append(os.Environ(), e2e.ListenVariable+"=127.0.0.1:0")
	if out, err := migrate.CombinedOutput(); err != nil {
		t.Fatalf("migrate -events: %v\n%s", err, out)
	}
	return s, func() []byte {
		dump, err := servertest.SharedPostgres(t).Dump(database)
		if err != nil {
			t.Fatal(err)
		}
		return dump
	}
}
