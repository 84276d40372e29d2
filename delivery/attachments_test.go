package delivery_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// flakyFiles is a ledger that fails the first three attempts to load attachments.
type flakyFiles struct {
	*deliverytest.FaultyLedger
	loads atomic.Int32
}

func (l *flakyFiles) Attachments(ctx context.Context, id notifier.ID) ([]notifier.Attachment, error) {
	if l.loads.Add(1) <= 3 {
		return nil, errors.New("unavailable")
	}
	return l.FaultyLedger.Attachments(ctx, id)
}

func TestAttachments_FailedLoadUsesNoAttempt(t *testing.T) {
	t.Parallel()
	const policy = "\nexpires_after: 1h\nchannels: [{channel: email, account: main}]\nattachments: {max_bytes: 1}\nretry: {max_attempts: 1, max_unknown: 1}"
	for _, order := range []string{"claim_first", "send_first"} {
		deliverytest.RunScenario(t, order, "order: "+order+policy, func(s *deliverytest.Scenario) {
			req := deliverytest.NoteRequest("k")
			req.Attachments = []notifier.Attachment{{Filename: "a.txt", ContentType: "text/plain", Content: []byte("a")}}
			s.Submit(req)
			time.Sleep(10 * time.Second)
			s.WantCalls("k:main", 3*time.Second)
		}, func(_ *testing.T, c *delivery.Config) {
			c.Ledger = enginestore.NewHandle(&flakyFiles{FaultyLedger: c.Ledger.Database().(*deliverytest.FaultyLedger)})
		})
	}
}
