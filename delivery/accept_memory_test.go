package delivery

import (
	"testing"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestRenderBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newRenderBudget(nil)
		// reserve sets held to the number of bytes that the request holds.
		reserve := func(held *int, size int) (reservation, error) {
			render := func() int {
				*held = size
				return size
			}
			return b.renderAndReserve(t.Context(), render, func() { *held = 0 })
		}
		all, err := reserve(new(int), maxPendingBytes+1)
		if all.bytes != maxPendingBytes || err != nil {
			t.Fatalf("reserved %d bytes, %v; want the whole budget", all.bytes, err)
		}
		if _, err := reserve(new(int), 0); err != nil {
			t.Errorf("small content with a full budget: %v", err)
		}
		if _, err := reserve(new(int), smallContent+1); store.ErrorCode(err) != notifier.CodeOverloaded {
			t.Errorf("large content with a full budget: got %v, want overloaded", err)
		}

		var waiting int
		go func() {
			if _, err := reserve(&waiting, maxPendingBytes); err != nil {
				t.Errorf("after the budget was released: %v", err)
			}
		}()
		synctest.Wait()
		if waiting != 0 {
			t.Errorf("a waiting request holds %d bytes", waiting)
		}
		all.release()
		synctest.Wait()
		if waiting != maxPendingBytes {
			t.Errorf("got %d bytes after the wait, want %d", waiting, maxPendingBytes)
		}
	})
}

func TestReservedSize(t *testing.T) {
	t.Parallel()
	for each, want := range map[int]int{smallContent / 2: 0, smallContent: 2 * smallContent} {
		content := make([]byte, each)
		if got := reservedSize(&ledger.Intent{Deliveries: []notifier.Delivery{{Content: content}, {Content: content}}}); got != want {
			t.Errorf("two addresses with %d bytes each: got %d, want %d", each, got, want)
		}
	}
}
