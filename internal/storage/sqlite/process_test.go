package sqlite_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit/parallel"
)

// childLedgerEnv is the environment variable that makes the test binary run as a child process. Its value is
// the ledger's path.
const childLedgerEnv = "LEDGER_TEST_CHILD"

func TestMain(m *testing.M) {
	if path := os.Getenv(childLedgerEnv); path != "" {
		if err := runChild(path); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	parallel.Limit()
	os.Exit(m.Run())
}

// runChild sends deliveries until it is killed, and prints each acknowledged write.
func runChild(path string) error {
	ctx := context.Background()
	l, err := sqlite.Open(ctx, path)
	if err != nil {
		return err
	}
	fmt.Println("open")
	for i := os.Getpid() * 10_000_000; ; i++ {
		order := [...]notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst}[i%2]
		in := benchIntent(i, ledger.FirstLease{Owner: "child", Count: 1})
		in.Order = order
		stored, err := l.Accept(ctx, []ledger.Intent{in, benchIntent(1_000_000+i, ledger.FirstLease{})})
		if err != nil {
			return err
		}
		fmt.Println("accepted", stored[0].ID, stored[1].ID)
		leased := stored[0].Leased
		if order == notifier.OrderClaimFirst {
			if _, err := l.Permit(ctx, "child", []ledger.Permit{{LeaseID: leased[0].LeaseID(), For: time.Minute}}); err != nil {
				return err
			}
		}
		if _, err := l.Complete(ctx, "child", sentCompletions(leased)); err != nil {
			return err
		}
		fmt.Println("completed", stored[0].ID)
	}
}

// startChild starts a child process on a ledger, and returns its standard output and error.
func startChild(t *testing.T, path string) (*exec.Cmd, *bufio.Scanner, *strings.Builder) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), childLedgerEnv+"="+path)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd, bufio.NewScanner(out), &stderr
}

func TestOpen_SecondProcess(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	cmd, lines, _ := startChild(t, path)
	if !lines.Scan() || lines.Text() != "open" {
		t.Fatalf("the child said %q", lines.Text())
	}
	_, err := sqlite.Open(t.Context(), path)
	if !errors.Is(err, sqlite.ErrLocked) {
		t.Fatalf("got %v, want ErrLocked", err)
	}
	for _, want := range []string{"process " + strconv.Itoa(cmd.Process.Pid), path, "stop that process", "ledger: sqlite:other.db"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q does not say %q", err, want)
		}
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // killed
	l, err := sqlite.Open(t.Context(), path)
	if err != nil {
		t.Fatalf("after the other was killed: %v", err)
	}
	second, other, stderr := startChild(t, path)
	for other.Scan() {
		t.Errorf("the second process opened it: %s", other.Text())
	}
	if err := second.Wait(); err == nil {
		t.Error("the second process ended without an error")
	}
	if !strings.Contains(stderr.String(), sqlite.ErrLocked.Error()) {
		t.Errorf("the second process said %q", stderr)
	}
	if err := l.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
}

func TestOpen_TwoNamesOfOneFileAreOneLock(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	folder, file := filepath.Join(dir, "folder"), filepath.Join(dir, "file.db")
	path := filepath.Join(dir, "real", "notifier.db")
	for _, step := range []error{
		os.Mkdir(filepath.Dir(path), 0o700),
		os.Symlink(filepath.Dir(path), folder),
		os.Symlink(path, file),
	} {
		if step != nil {
			t.Fatal(step)
		}
	}
	// The first path is opened before the file exists.
	for _, first := range []string{filepath.Join(folder, "notifier.db"), path} {
		l, err := sqlite.Open(t.Context(), first)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{path, file, filepath.Join(folder, "notifier.db")} {
			if again, err := sqlite.Open(t.Context(), name); !errors.Is(err, sqlite.ErrLocked) {
				t.Errorf("%s is open: got %v for %s, want ErrLocked", first, err, name)
				if err == nil {
					again.Close()
				}
			}
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// The lock covers hard links. WAL files are named after the path, so two processes would otherwise use
// separate logs.
func TestOpen_HardLinkIsTheSameLedger(t *testing.T) {
	t.Parallel()
	if !sqlite.Lockable {
		t.Skip("this system cannot lock the ledger file itself")
	}
	dir := t.TempDir()
	path, link := filepath.Join(dir, "notifier.db"), filepath.Join(dir, "link.db")
	l, err := sqlite.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Link(path, link); err != nil {
		t.Fatal(err)
	}
	second, lines, stderr := startChild(t, link)
	for lines.Scan() {
		t.Errorf("a second process opened it by another name: %s", lines.Text())
		_ = second.Process.Kill()
	}
	if err := second.Wait(); err == nil || !strings.Contains(stderr.String(), sqlite.ErrLocked.Error()) || !strings.Contains(stderr.String(), link) {
		t.Errorf("the second process ended with %v and said %q, want that the ledger is in use", err, stderr)
	}
	if _, err := l.Accept(t.Context(), []ledger.Intent{benchIntent(1, ledger.FirstLease{})}); err != nil {
		t.Error(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := sqlite.Open(t.Context(), link)
	if err != nil {
		t.Fatalf("after Close: %v", err)
	}
	if err := again.Close(); err != nil {
		t.Error(err)
	}
}

func TestOpen_TwiceInOneProcess(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := sqlite.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sqlite.Open(t.Context(), path); !errors.Is(err, sqlite.ErrLocked) {
		t.Errorf("got %v, want ErrLocked", err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := sqlite.Open(t.Context(), path)
	if err != nil {
		t.Fatalf("after Close: %v", err)
	}
	if again.ID() != l.ID() {
		t.Errorf("the ledger's id is %s, was %s", again.ID(), l.ID())
	}
	if err := again.Close(); err != nil {
		t.Error(err)
	}
}

// Acknowledged writes survive SIGKILL, and the ledger stays consistent.
func TestLedger_KilledProcess(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	want := map[string]notifier.State{}
	for kill := range 5 {
		cmd, lines, stderr := startChild(t, path)
		for n := 0; n < 20+7*kill && lines.Scan(); n++ {
			recordAcknowledged(want, lines.Text())
		}
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		for lines.Scan() {
			recordAcknowledged(want, lines.Text())
		}
		_ = cmd.Wait() // killed
		if stderr.Len() > 0 {
			t.Fatalf("the child failed: %s", stderr)
		}
	}
	l, err := sqlite.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := l.Sweep(t.Context(), 100, true); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range l.Check(t.Context()) {
		t.Errorf("check: %s", wrong)
	}
	if len(want) < 50 {
		t.Fatalf("the children were told of %d notifications only", len(want))
	}
	for text, state := range want {
		id, err := notifier.ParseID(text)
		if err != nil {
			t.Fatal(err)
		}
		n, err := l.Notification(t.Context(), "default", id)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if state != "" && n.State != state {
			t.Errorf("%s is %s, want %s", text, n.State, state)
		}
	}
}

// recordAcknowledged adds the acknowledged write in a line of the child's output to want.
func recordAcknowledged(want map[string]notifier.State, line string) {
	words := strings.Fields(line)
	switch words[0] {
	case "accepted":
		for _, id := range words[1:] {
			want[id] = ""
		}
	case "completed":
		want[words[1]] = notifier.StateSent
	}
}

var benchLane = notifier.Lane{Channel: notifier.ChannelAPNs, Account: "shop", Priority: notifier.PriorityNormal}

// benchIntent returns a typical push notification, with 300 bytes of content and one cap.
func benchIntent(i int, lease ledger.FirstLease) ledger.Intent {
	key := fmt.Sprintf("order-%d/shipped", i)
	parts := map[string]string{}
	for _, f := range []string{"type", "recipient", "data", "entity", "version", "to", "locale", "time_zone", "send_at", "expires_at"} {
		parts[f] = notifier.Child(key, f)[:16]
	}
	return ledger.Intent{
		Tenant: "default", Key: key, Type: "order_shipped", Recipient: fmt.Sprintf("u_%d", i), Order: notifier.OrderSendFirst,
		PolicyVersion: "sha256:" + notifier.Child("policy"), Fingerprint: [32]byte{byte(i), byte(i >> 8)}, Parts: parts,
		ExpiresAt: time.Now().Add(24 * time.Hour), KeepFor: 168 * time.Hour, Lease: lease,
		Deliveries: []notifier.Delivery{{
			Lane: benchLane, Address: notifier.Address{Value: notifier.Child("token", key)},
			Content:    json.RawMessage(`{"title":"` + strings.Repeat("x", 280) + `"}`),
			CollapseID: "order-1", EffectKey: notifier.Child(key),
			Terms: notifier.Terms{
				Lease: 2 * time.Minute, SendTimeout: 20 * time.Second, Unknown: notifier.UnknownResend, Tombstone: 15 * time.Minute,
				Retry: notifier.Retry{Initial: 5 * time.Second, Factor: 4, Max: time.Hour, MaxAttempts: 8, MaxUnknown: 5},
				Caps:  []notifier.Cap{{Name: "per-order", Key: notifier.Child(key, "cap"), Limit: 3, Window: time.Hour, Then: notifier.CapSuppress}},
			},
		}},
	}
}

func sentCompletions(leased []ledger.Leased) []ledger.Completion {
	done := make([]ledger.Completion, len(leased))
	for i := range leased {
		done[i] = ledger.Completion{
			LeaseID: leased[i].LeaseID(), State: notifier.StateSent, Called: true,
			Attempt: ledger.Attempt{StartedAt: leased[i].LeasedAt, Outcome: notifier.OutcomeSent, ProviderStatus: "200", ProviderID: notifier.UUID(leased[i].EffectKey)},
		}
	}
	return done
}
