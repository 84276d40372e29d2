package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
)

// A resend whose links cannot be stored is not stored either.
func TestAccept_ResendIsAtomic(t *testing.T) {
	t.Parallel()
	h := newHeldDay(t)
	in := newIntents("resend", 1, notifier.OrderSendFirst)
	in[0].Resend = &notifier.ResendView{ResendOf: h.accept("original", 0, oneDay)}
	execSQL(t, h.url, `ALTER TABLE evidence ADD CHECK (kind <> 'resend_of')`)
	if _, err := h.Accept(t.Context(), in); err == nil {
		t.Error("the resend was accepted without its link")
	}
	for table, want := range map[string]int{"idem": 1, "notification": 1, "evidence": 0} {
		if got := h.count(table); got != want {
			t.Errorf("%s has %d rows, want %d", table, got, want)
		}
	}
}
