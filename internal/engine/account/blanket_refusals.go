package account

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/engine/account/call"
)

const (
	// blanketRecipients is how many recipients must be refused alike within blanketWindow, without a send between them.
	blanketRecipients = 3
	blanketWindow     = 15 * time.Minute
	// keptRefusals leaves room for refusals with other wordings.
	keptRefusals = 16
)

// BlanketRefusals holds the evidence that a mail server refuses every recipient, as one may that has restarted with half of
// its configuration. The wording of one reply cannot tell that from a policy about one recipient.
type BlanketRefusals struct {
	account *Account

	mu sync.Mutex
	// outageAt is the latest time at which the account was failing, or its circuit breaker was open.
	outageAt time.Time
	// recent holds the latest refusal of each recently refused address, oldest first.
	recent []refusal
}

type refusal struct {
	address, wording string
	at               time.Time
}

func (b *BlanketRefusals) recordResult(c *call.Call, res *channels.Result, p call.Progress, now time.Time) {
	inOutage := c.Probe || p == call.ProgressAccountFailed && !res.Again
	if !inOutage && !res.MayBeBlanket {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if inOutage {
		b.outageAt = now
	}
	if res.MayBeBlanket {
		b.recent = slices.DeleteFunc(b.recent, func(r refusal) bool { return r.address == c.Address })
		b.recent = append(b.recent, refusal{address: c.Address, wording: wordingOf(res.ProviderStatus), at: now})
		b.recent = b.recent[max(0, len(b.recent)-keptRefusals):]
	}
}

// HadOutageSince reports whether this node has seen an outage of the account since t.
func (b *BlanketRefusals) HadOutageSince(t time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.outageAt.Before(t)
}

// RefusesAlike reports whether the server has just refused several recipients with this status, and accepted no email since.
func (b *BlanketRefusals) RefusesAlike(status string, now time.Time) bool {
	wording := wordingOf(status)
	sentAt := b.account.Health.LastSentAt()
	b.mu.Lock()
	defer b.mu.Unlock()
	alike := 0
	for _, r := range b.recent {
		if r.wording == wording && r.at.After(sentAt) && now.Sub(r.at) < blanketWindow {
			alike++
		}
	}
	return alike >= blanketRecipients
}

// wordingOf returns a reply's code and text, without the addresses, times and session IDs that differ for each recipient.
func wordingOf(status string) string {
	code, text, _ := strings.Cut(status, " ")
	words := slices.DeleteFunc(strings.Fields(text), func(word string) bool { return strings.ContainsAny(word, "@0123456789") })
	return code + " " + strings.Join(words, " ")
}
