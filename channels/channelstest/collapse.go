package channelstest

import (
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/notifier/notifier"
)

// sampleCollapseIDs returns test collapse IDs: format and length edge cases, and
// random Unicode strings.
func sampleCollapseIDs() []string {
	texts := []string{"order-42", "order-42 ", " order-42", "ORDER-42", "a\r\nb: c", "a\x00", "\x7f", "\u0085", "\u2028", "語", "🎉", "é", "e\u0301",
		"a,b;c=\"d\"", "%s{{.}}", "<a@b>"}
	for _, n := range []int{32, 64, 65, 1000} {
		texts = append(texts, strings.Repeat("x", n), strings.Repeat("0", n), strings.Repeat("語", n))
	}
	r := rand.New(rand.NewPCG(42, 0))
	for range 12 {
		var b strings.Builder
		for range 1 + r.IntN(90) {
			c := rune(r.IntN(utf8.MaxRune + 1))
			if r.IntN(2) == 0 {
				c = rune(r.IntN(0x80))
			}
			b.WriteRune(c) // a surrogate becomes U+FFFD
		}
		texts = append(texts, b.String())
	}
	return texts
}

// testCollapseIDs checks that every collapse ID is accepted, is encoded
// identically on a retry, and does not collide with another.
func (s *Subject) testCollapseIDs(t *testing.T) {
	b := s.newHarness(t)
	texts := map[string]string{} // delivery ID → collapse ID
	for i, text := range sampleCollapseIDs() {
		d := b.newDelivery(i)
		d.CollapseID = text
		texts[d.ID.String()] = text
		for fence := range int64(2) {
			if got := b.sendAttempt(d, fence+1, 0, nil); got.Outcome != notifier.OutcomeSent {
				t.Errorf("%q: got %+v, want sent", text, got)
			}
		}
	}
	sent, seen := map[string]string{}, map[string]string{}
	for _, e := range b.server.Effects() {
		text := texts[e.Delivery]
		if first, again := sent[e.Delivery]; again && first != e.CollapseID {
			t.Errorf("%q: the provider got %q, then %q", text, first, e.CollapseID)
		}
		sent[e.Delivery] = e.CollapseID
		if other, taken := seen[e.CollapseID]; taken && other != text && e.CollapseID != "" { // some channels send no collapse ID
			t.Errorf("%q and %q are both %q to the provider", text, other, e.CollapseID)
		}
		seen[e.CollapseID] = text
	}
	if len(sent) != len(texts) {
		t.Errorf("the provider has %d of %d messages", len(sent), len(texts))
	}
}
