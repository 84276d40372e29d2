package demo

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/tools/stage"
)

// Requests are numbered without gaps although the fence skips values, and each is printed once.
func TestRequestPrinter_CountsRequests(t *testing.T) {
	t.Parallel()
	mine, other := notifier.ID{1}, notifier.ID{2}
	entry := func(id notifier.ID, fence int64, account string) simulate.Entry {
		delivery := notifier.DeliveryID{Notification: id}
		return simulate.Entry{Channel: "email", Account: account, Delivery: delivery.String(), Fence: fence, Answer: "451"}
	}
	first, unrelated, second, third := entry(mine, 1, ""), entry(other, 1, ""), entry(mine, 2, stage.BackupAccount), entry(mine, 4, "")
	var out strings.Builder
	p := newRequestPrinter(&printer{w: &out}, []*intent{{id: mine}})
	p.printNew([]simulate.Entry{first, unrelated, second})
	p.printNew([]simulate.Entry{first, unrelated, third, second}) // the backup's log comes last
	want := ` 0.00s provider email request 1: rejected (451)
 0.00s backup   email request 2: rejected (451)
 0.00s provider email request 3: rejected (451)
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}
