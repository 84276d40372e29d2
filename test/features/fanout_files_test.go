package features

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func (w *fileWorld) countAddressesReached() int {
	w.inboxMu.Lock()
	defer w.inboxMu.Unlock()
	return len(w.inbox)
}

// The command and then the server are killed during an upload of statements. After a rerun, the mail server has each
// recipient's own file, and none twice.
func TestFanout_FilePerRowSurvivesKills(t *testing.T) {
	t.Parallel()
	const count = 40
	w := newFileWorld(t, "sqlite", 1)
	rows := "recipient,email,attachment\n"
	files := map[string]string{"policies/statement.yaml": "order: claim_first\nchannels: [{channel: email, template: note}]\nattachments: {max_bytes: 200000}\n"}
	pathOf := func(n int) string { return fmt.Sprintf("%d/領収書.pdf", n) }
	for n := range count {
		rows += fmt.Sprintf("u%d,u%[1]d@example.com,%s\n", n, pathOf(n))
		files["pdf/"+pathOf(n)] = string(randomFile(200_000))
	}
	files["rows.csv"] = rows
	testkit.WriteFiles(t, w.Dir, files)
	w.Stop()
	w.Start()

	newUpload := func(flags ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), w.Bin, "fanout", "rows.csv", "-server", w.URL(), "-type", "statement", "-key", "march", "-attach-dir", "pdf")
		cmd.Args = append(cmd.Args, flags...)
		cmd.Dir = w.Dir
		return cmd
	}
	for _, killsServer := range []bool{false, true} {
		target := min(w.countAddressesReached()+3, count)
		upload := newUpload("-rate", "20")
		if err := servertest.Start(upload); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "more statements arrive", func() bool { return w.countAddressesReached() >= target })
		if killsServer {
			w.Kill()
			w.Start()
		}
		_ = upload.Process.Kill() // it may have finished
		_ = upload.Wait()
	}
	if out, err := newUpload().CombinedOutput(); err != nil || !strings.Contains(string(out), " 0 rejected") {
		t.Fatalf("rerun: %v: %s", err, out)
	}

	w.createClient()
	sent := 0
	for n := range count {
		recipient := fmt.Sprint("u", n)
		address := recipient + "@example.com"
		state := w.awaitFinishedByKey(t, fanout.MemberKey(fanout.ID("default", "march"), recipient)).State
		w.inboxMu.Lock()
		copies := len(w.inbox[address])
		w.inboxMu.Unlock()
		switch {
		case state == notifier.StateSent:
			sent++
		case state != notifier.StateUnknown:
			t.Errorf("%s ended as %s", recipient, state)
		case copies == 0: // the kill interrupted its only attempt
			continue
		}
		w.wantCopies(t, address, 1, []byte(files["pdf/"+pathOf(n)]))
	}
	if sent == 0 {
		t.Error("no statement was sent")
	}
}
