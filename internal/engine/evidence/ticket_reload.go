package evidence

import (
	"context"
	"hash/maphash"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// No index orders outcomes by their time, so a pass reads those of the newest notifications. On a busy ledger, it misses
// a message that was accepted long before it was sent.
const (
	reloadPageRows = 2000
	firstPassRows  = 500_000
	laterPassRows  = 50_000

	reloadInterval = 30 * time.Second
	// reloadLag leaves an outcome time to be committed before a later pass moves beyond it.
	reloadLag = 5 * time.Second
)

// ReloadJob returns the job that reads the tickets of other processes than self from the ledger. Successful receipts are
// not stored, so most of those tickets are polled a second time.
//
// A sole owner needs one pass. Other nodes keep adding the new tickets, because a node can stop after its replacement
// has started, or never be replaced.
func (p *Polls) ReloadJob(self ledger.Owner, soleOwner bool) job.Job {
	r := &ticketReload{polls: p, soleOwner: soleOwner, scan: ledger.TicketScan{Except: self, Rows: reloadPageRows}}
	return job.Job{Name: "reload of tickets", Interval: reloadInterval, Paced: true, Run: r.readPage}
}

// ticketReload is the position of the reload.
type ticketReload struct {
	polls     *Polls
	soleOwner bool
	scan      ledger.TicketScan
	// rowsLeft is zero between two passes.
	rowsLeft int
}

func (r *ticketReload) readPage(ctx context.Context) (more bool, err error) {
	if r.rowsLeft == 0 && !r.startPass() {
		return false, nil
	}
	found, next, err := r.polls.receipts.ledger.ScanTickets(ctx, r.scan)
	if err != nil {
		return false, err
	}
	for i := range found {
		r.polls.reload(r.scan.Channel, &found[i])
	}
	r.scan.Before = next
	r.rowsLeft -= reloadPageRows
	if next.IsZero() {
		r.rowsLeft = 0
	}
	return r.rowsLeft > 0, nil
}

// startPass starts a pass over the sends that follow those of the last pass, and reports whether one is needed.
func (r *ticketReload) startPass() bool {
	isFirst := r.scan.Until.IsZero()
	channel, found := r.polls.receipts.providers.findPolledChannel()
	if !found || r.soleOwner && !isFirst {
		return false
	}
	now := r.polls.receipts.ledger.Clock.Now()
	r.scan.Channel = channel
	r.scan.Before = ledger.Lowest(1<<48 - 1)
	if isFirst {
		r.rowsLeft = firstPassRows
		r.scan.Since = now.Add(-maxTicketAge)
	} else {
		r.rowsLeft = laterPassRows
		r.scan.Since = r.scan.Until
	}
	r.scan.Until = now.Add(-reloadLag)
	if r.soleOwner {
		r.scan.Until = now.Add(maxTicketAge) // the clock may have been set back
	}
	return true
}

// findPolledChannel returns the channel whose receipts are polled, if it has an account. There is only one such channel.
func (p Providers) findPolledChannel() (ch notifier.Channel, found bool) {
	for key, provider := range p() {
		if _, polled := provider.(adapter.ReceiptPoller); polled {
			return key.Channel, true
		}
	}
	return "", false
}

// reload adds a stored ticket, unless its account has been removed.
func (p *Polls) reload(ch notifier.Channel, stored *ledger.Ticket) {
	key := account.Key{Channel: ch, Name: stored.Account}
	if p.receipts.providers()[key] == nil {
		return
	}
	sent := p.receipts.ledger.Clock.ToLocal(stored.SentAt)
	t := &ticket{
		delivery:   stored.Delivery,
		providerID: stored.ProviderID,
		address:    maphash.String(p.seed, stored.Address),
		sent:       sent,
		lastChance: lastChanceOf(stored.GiveUpAfter, sent, sent.Add(stored.GiveUpAfter)),
		reloaded:   true,
		due:        sent.Add(firstPollAge),
	}
	if stored.Failure != notifier.ReasonNone {
		// The process that stored the receipt may have stopped before it started the fallback or the retry. The receipt
		// must not be scored again, because that would revive an alarm whose cause has ended.
		t.failure = &notifier.Receipt{Channel: ch, Account: stored.Account, Delivery: stored.Delivery,
			State: notifier.StateRejected, Reason: stored.Failure, ProviderID: stored.ProviderID}
	}
	p.account(key).tickets.addReloaded(t)
}
