package delivery

import (
	"errors"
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
		// reserve renders size bytes for each of two addresses. A second render fails with rerenderErr.
		reserve := func(in *ledger.Intent, size int, rerenderErr error) (reservation, error) {
			var next error
			return b.renderAndReserve(t.Context(), in, func() (err error) {
				content := make([]byte, size)
				in.Deliveries = []notifier.Delivery{{Content: content}, {Content: content}}
				err, next = next, rerenderErr
				return err
			})
		}
		all, err := reserve(new(ledger.Intent), maxPendingBytes/2, nil)
		if all.bytes != maxPendingBytes || err != nil {
			t.Fatalf("reserved %d bytes, %v; want the whole budget", all.bytes, err)
		}
		if _, err := reserve(new(ledger.Intent), smallContent/2, nil); err != nil {
			t.Errorf("small content with a full budget: %v", err)
		}
		if _, err := reserve(new(ledger.Intent), smallContent, nil); store.ErrorCode(err) != notifier.CodeOverloaded {
			t.Errorf("large content with a full budget: got %v, want overloaded", err)
		}

		var waiting ledger.Intent
		go func() {
			reserved, err := reserve(new(ledger.Intent), smallContent, errors.ErrUnsupported)
			defer reserved.release()
			if !errors.Is(err, errors.ErrUnsupported) {
				t.Errorf("got %v, want the error of the second render", err)
			}
		}()
		synctest.Wait()
		go func() {
			if _, err := reserve(&waiting, maxPendingBytes/2, nil); err != nil {
				t.Errorf("after the budget was released: %v", err)
			}
		}()
		synctest.Wait()
		if size := contentSize(&waiting); size != 0 {
			t.Errorf("a waiting request holds %d bytes", size)
		}
		all.release()
		synctest.Wait()
		if size := contentSize(&waiting); size != maxPendingBytes {
			t.Errorf("got %d bytes after the wait, want %d", size, maxPendingBytes)
		}
	})
}
