package ledgertest

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func (w *world) listLookupCandidates(since time.Time) []ledger.LookupCandidate {
	w.Helper()
	got, err := w.l.LookupCandidates(w.ctx, since, 10)
	if err != nil {
		w.Fatalf("lookup candidates: %v", err)
	}
	return got
}

// acceptAndExpirePermitWithRule accepts a claim_first delivery with the given rule for unknown outcomes, and lets its permit expire.
func (w *world) acceptAndExpirePermitWithRule(rule notifier.UnknownRule) ledger.Leased {
	w.Helper()
	in := w.newIntent("k", claimFirst, 1)
	in.Deliveries[0].Terms.Unknown = rule
	w.accept(in)
	l := w.leaseOnlyDue(me)
	if !w.permit(me, l.LeaseID()) {
		w.Fatal("no permit")
	}
	w.advanceClock(permitFor)
	w.sweep(false)
	return l
}

func lookupEvidence(l *ledger.Leased, kind ledger.EvidenceKind, o notifier.Outcome) ledger.Evidence {
	return ledger.Evidence{LeaseID: l.LeaseID(), Kind: kind, Attempt: ledger.Attempt{Outcome: o, ProviderID: "p-1"}}
}

var lookupCandidateRows = []row{
	{"an unknown outcome is listed for lookup if its policy enables lookups", func(w *world) {
		l := w.acceptAndExpirePermitWithRule(notifier.UnknownLookup)
		at := w.clock.Now()
		got := w.listLookupCandidates(at)
		if len(got) != 1 {
			w.Fatalf("got %d, want 1", len(got))
		}
		want := ledger.LookupCandidate{Delivery: l.Delivery, Fence: l.Fence, FinishedAt: at}
		want.ExpiresAt = got[0].ExpiresAt // lookups do not use it
		wantEqual(w, "lookup candidates", got[0], want)
		if n := len(w.listLookupCandidates(at.Add(time.Microsecond))); n != 0 {
			w.Errorf("got %d that ended before, want none", n)
		}
	}},
	{"an unknown outcome is not listed for lookup if its policy does not enable lookups", func(w *world) {
		w.acceptAndExpirePermitWithRule(notifier.UnknownStop)
		if n := len(w.listLookupCandidates(time.Time{})); n != 0 {
			w.Errorf("got %d, want none", n)
		}
	}},
	{"a successful lookup marks the delivery as sent", func(w *world) {
		l := w.acceptAndExpirePermitWithRule(notifier.UnknownLookup)
		w.storeEvidence(me, lookupEvidence(&l, ledger.EvidenceLookup, notifier.OutcomeSent))
		w.wantState(l.ID, notifier.StateSent, notifier.ReasonNone, 1)
		if n := len(w.listLookupCandidates(time.Time{})); n != 0 {
			w.Errorf("got %d, want none", n)
		}
	}},
	{"a lookup without a result is not repeated", func(w *world) {
		l := w.acceptAndExpirePermitWithRule(notifier.UnknownLookup)
		before := len(w.deliveryState(l.ID).Attempts)
		w.storeEvidence(me, lookupEvidence(&l, ledger.EvidenceLookupNone, notifier.OutcomeUnknown))
		w.wantState(l.ID, notifier.StateUnknown, notifier.ReasonWorkerLost, 1)
		if n := len(w.listLookupCandidates(time.Time{})); n != 0 {
			w.Errorf("got %d, want none", n)
		}
		if n := len(w.deliveryState(l.ID).Attempts); n != before {
			w.Errorf("got %d attempts, want %d: asking is none", n, before)
		}
	}},
	{"a late result from the worker removes the delivery from the lookup list", func(w *world) {
		l := w.acceptAndExpirePermitWithRule(notifier.UnknownLookup)
		w.storeEvidence(me, lateSentEvidence(&l, w.clock.Now()))
		if n := len(w.listLookupCandidates(time.Time{})); n != 0 {
			w.Errorf("got %d, want none", n)
		}
	}},
}
