package sqlite

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit"
)

func TestContent_IsCompressedAndReadsBack(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	in := newIntent("k")
	content := []byte(`{"html":"` + strings.Repeat("<p>Hello</p>", 3000) + `"}`)
	in.Deliveries[0].Content = content
	stored, err := l.Accept(t.Context(), []ledger.Intent{in})
	requireNoError(t, err)
	d, err := l.StoredDelivery(t.Context(), in.Tenant, notifier.DeliveryID{Notification: stored[0].ID})
	requireNoError(t, err)
	leased, err := l.Lease(t.Context(), in.Deliveries[0].Lane, 1, "me")
	if err != nil || len(leased) != 1 || !bytes.Equal(leased[0].Content, content) || !bytes.Equal(d.Content, content) {
		t.Errorf("the content did not read back: %d leases, %v", len(leased), err)
	}
	requireNoError(t, l.Close())
	file, err := os.ReadFile(path)
	requireNoError(t, err)
	if part := content[:100]; bytes.Contains(file, part) || !bytes.Contains(testkit.WithDecompressed(file), content) {
		t.Error("the file does not hold the content in compressed form")
	}
}
