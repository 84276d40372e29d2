package ledgertest

import (
	"cmp"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/route"
)

// takeChanges deletes the unjournaled changes, and returns them newest first.
func (w *world) takeChanges() []journal.Change {
	w.Helper()
	all, err := w.l.Unjournaled(w.ctx, 100)
	w.noError(err)
	var ids []int64
	for i := range all {
		ids = append(ids, all[i].ID)
		all[i].ID = 0
	}
	w.noError(w.l.DeleteUnjournaled(w.ctx, ids))
	return all
}

// wantChanges checks and deletes the unjournaled changes, which must have been made just now.
func (w *world) wantChanges(after string, want ...journal.Change) {
	w.Helper()
	for i := range want {
		want[i].At = w.clock.Now()
	}
	wantEqual(w, "changes after "+after, w.takeChanges(), want)
}

func (w *world) suppressionsByID(ids ...string) []notifier.Suppression {
	w.Helper()
	all, err := w.l.SuppressionsByID(w.ctx, ids)
	w.noError(err)
	slices.SortFunc(all, func(a, b notifier.Suppression) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

func (w *world) pausesByID(ids ...string) []notifier.Pause {
	w.Helper()
	all, err := w.l.PausesByID(w.ctx, ids)
	w.noError(err)
	return all
}

func (w *world) journalState() journal.State {
	w.Helper()
	s, err := w.l.JournalState(w.ctx)
	w.noError(err)
	return s
}

// mergeChoices merges c twice, which must equal merging it once and must leave nothing to journal.
func (w *world) mergeChoices(c journal.Choices) {
	w.Helper()
	w.takeChanges()
	for range 2 {
		w.noError(w.l.MergeChoices(w.ctx, &c))
	}
	w.wantChanges("a merge")
}

func (w *world) mergeSuppressions(all ...notifier.Suppression) {
	w.Helper()
	w.mergeChoices(journal.Choices{Suppressions: all})
}

// lostSuppression returns a row that the ledger lacks.
func (w *world) lostSuppression(id, address string) notifier.Suppression {
	return notifier.Suppression{ID: id, Tenant: tenant, Address: notifier.Address{Value: address}, Cause: notifier.CauseOperator,
		Evidence: "a letter", By: "ann", At: w.clock.Now(), Since: w.clock.Now()}
}

func (w *world) endedSuppression(s notifier.Suppression) notifier.Suppression {
	s.EndedAt = w.clock.Now()
	s.EndedBy = "bob"
	s.EndedWhy = "a mistake"
	return s
}

// newRecord returns a record about a stored delivery.
func (w *world) newRecord(id notifier.DeliveryID, kind journal.Kind, state notifier.State, reason notifier.Reason) journal.Record {
	w.Helper()
	found, err := w.l.Identify(w.ctx, []notifier.DeliveryID{id})
	if err != nil || len(found) != 1 {
		w.Fatalf("identify: got %v, %v; want one record", found, err)
	}
	r := found[0]
	r.Kind = kind
	r.At = w.clock.Now()
	r.State = state
	r.Reason = reason
	return r
}

// repair applies records of one notification, checks that a repetition changes nothing, and returns the first result.
func (w *world) repair(records ...journal.Record) route.Repaired {
	w.Helper()
	id := records[0].ID.Notification
	byID := map[notifier.ID][]journal.Record{id: records}
	first, err := w.l.RepairNotifications(w.ctx, byID)
	w.noError(err)
	repaired := w.readNotification(id)
	second, err := w.l.RepairNotifications(w.ctx, byID)
	w.noError(err)
	wantEqual(w, "result of a second repair", second, route.Repaired{Finished: first.Finished})
	wantEqual(w, "notification after a second repair", w.readNotification(id), repaired)
	return first
}

var unjournaledRows = []row{
	{"suppressions", func(w *world) {
		change := func(s notifier.Suppression) journal.Change { return journal.Change{Suppressions: []string{s.ID}} }
		s := w.suppress(w.lostSuppression("", "ann@example.com"))
		w.wantChanges("a suppression", change(s))
		w.suppress(w.lostSuppression("", "ann@example.com"))
		w.wantChanges("an equivalent suppression")
		ended, _ := w.unsuppress(s.ID)
		w.unsuppress(s.ID)
		w.wantChanges("its end", change(s))
		wantEqual(w, "rows", w.suppressionsByID(s.ID, "sup_missing"), []notifier.Suppression{ended})

		s, err := w.l.Unsubscribe(w.ctx, notifier.Suppression{Tenant: tenant, Recipient: "u_1", Cause: notifier.CauseUnsubscribe, By: notifier.ByRecipient},
			notifier.DeliveryID{Notification: notifier.NewID(w.clock.Now(), 0, [8]byte{})})
		w.noError(err)
		w.wantChanges("an unsubscribe", change(s))

		s = w.suppress(notifier.Suppression{Address: notifier.Address{Value: "+15555550100"}, Cause: notifier.CauseStop, By: notifier.ByProvider})
		w.takeChanges()
		ok, err := w.l.EndProviderOptOut(w.ctx, s.ID, "START")
		wantEqual(w, "ended", []any{ok, err}, []any{true, nil})
		w.wantChanges("an opt-in", change(s))
	}},
	{"imports and completions", func(w *world) {
		w.noError(w.l.SuppressMany(w.ctx, []notifier.Suppression{w.lostSuppression("", "a"), w.lostSuppression("", "b")}))
		h := w.acceptLeasedTo("k", "c")
		w.complete(me, w.invalidAddressCompletion(h.LeaseID(), "c", w.clock.Now()))
		var addresses []string
		for _, c := range w.takeChanges() {
			for _, s := range w.suppressionsByID(c.Suppressions...) {
				addresses = append(addresses, s.Address.Value)
			}
		}
		slices.Sort(addresses)
		wantEqual(w, "addresses", addresses, []string{"a", "b", "c"})
	}},
	{"consent and reports", func(w *world) {
		stop := ledger.Consent{Kind: ledger.OptOut, Channel: notifier.ChannelSMS, Address: "+15555550100", ChosenAt: w.clock.Now()}
		w.addConsents(stop)
		w.noError(w.l.RecordChoice(w.ctx, "digest"))
		w.wantChanges("both", journal.Change{Reports: []string{"digest"}}, journal.Change{Consents: []ledger.Consent{stop}})
	}},
	{"pauses, except that of a restore", func(w *world) {
		p := w.pause(notifier.Pause{Type: "digest"})
		w.wantChanges("a pause", journal.Change{Pauses: []string{p.ID}})
		resumed := w.resume(p.ID)
		w.resume(p.ID)
		w.wantChanges("a resume", journal.Change{Pauses: []string{p.ID}})
		wantEqual(w, "rows", w.pausesByID(p.ID, "pau_missing"), []notifier.Pause{resumed})

		p = w.pause(notifier.Pause{Type: "digest", Cause: notifier.PauseCap})
		w.takeChanges()
		w.noError(w.l.DeclinePause(w.ctx, p.ID, "ann", "no"))
		w.wantChanges("a decline", journal.Change{Pauses: []string{p.ID}})

		w.resume(w.pauseAfterRestore().ID)
		w.noError(w.l.PauseOnce(w.ctx, notifier.Pause{ID: "pau_once", Order: claimFirst, Cause: notifier.PauseRewound}))
		w.wantChanges("restores")
	}},
	{"cancellations", func(w *world) {
		by := notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann", Why: "a note"}
		f := w.createFanout("sale", "offer")
		w.noError(w.l.CancelFanout(w.ctx, tenant, f.ID, by))
		w.wantChanges("a fan-out", journal.Change{Fanout: &journal.FanoutRef{Tenant: tenant, ID: f.ID, Reason: by.Reason}})

		ids := []notifier.DeliveryID{w.acceptPending(sendFirst)}
		for range 2 {
			w.noError(errorOf(w.tryCancel(tenant, ids, by)))
		}
		w.wantChanges("a delivery", *journal.Cancelled(ids, &by))
		by.Whole = true
		w.noError(errorOf(w.tryCancel(tenant, ids, by)))
		w.wantChanges("a finished notification", *journal.Cancelled(ids, &by))

		in := w.cancellationIntent("c", 3)
		w.accept(w.versionedIntent("v", 1), in)
		w.wantChanges("a version", journal.Change{Versions: []journal.Version{{Entity: in.Entity[:], Number: 3, Cancels: true}}})
	}},
	{"resolutions and erasures", func(w *world) {
		id := w.acceptAndExpirePermit().ID
		w.wantChanges("a send")
		w.advanceClock(2 * time.Hour) // no late result is expected any more
		for range 2 {
			w.noError(errorOf(w.resolve(id, true)))
		}
		w.wantChanges("a resolution", *journal.Resolved([]notifier.DeliveryID{id}, &notifier.Resolution{Sent: true, By: "ann"}))
		unfinished := w.accept(w.newIntent("unfinished", sendFirst, 1))[0].ID
		w.noError(errorOf(w.l.Erase(w.ctx, []notifier.ID{id.Notification, unfinished}, "ann")))
		w.wantChanges("an erasure", journal.Change{Action: &journal.Action{Kind: journal.Erasure, IDs: []notifier.DeliveryID{id}, By: "ann"}})
	}},
	{"only old changes are trimmed", func(w *world) {
		w.advanceClock(-journal.ChoicesKept - time.Second)
		w.noError(w.l.RecordChoice(w.ctx, "old"))
		w.advanceClock(2 * time.Second)
		w.noError(w.l.RecordChoice(w.ctx, "recent"))
		want := []journal.Change{{At: w.clock.Now(), Reports: []string{"recent"}}}
		w.advanceClock(journal.ChoicesKept - time.Second)
		w.noError(w.l.TrimUnjournaled(w.ctx))
		wantEqual(w, "changes", w.takeChanges(), want)
	}},
	{"pending, finished, redriven and erased deliveries are identified", func(w *world) {
		in := w.newIntent("k", sendFirst, 1)
		id := notifier.DeliveryID{Notification: w.accept(in)[0].ID}
		identify := func(ids ...notifier.DeliveryID) []journal.Record {
			found, err := w.l.Identify(w.ctx, ids)
			w.noError(err)
			return found
		}
		want := journal.Record{ID: id, Key: journal.KeyDigest(tenant, "k"), Effect: journal.EffectDigest(in.Deliveries[0].EffectKey),
			KeyExpiry: w.newRecord(id, 0, "", "").KeyExpiry}
		wantEqual(w, "the key is kept", want.KeyExpiry.Before(w.clock.Now().Add(keepFor)), false)
		wantEqual(w, "pending", identify(id, notifier.DeliveryID{Notification: id.Notification, Ordinal: 9}), []journal.Record{want})
		w.complete(me, badContentCompletion(w.leaseID(me)))
		wantEqual(w, "finished", identify(id), []journal.Record{want})
		want.ID = w.mustRedrive(id)
		want.Redrive = true
		wantEqual(w, "redrive", identify(want.ID), []journal.Record{want})
		w.cancel(want.ID)
		w.erase(id.Notification)
		wantEqual(w, "erased", identify(want.ID), []journal.Record{want})
	}},
}

var mergeRows = []row{
	{"a merged suppression keeps its fields and blocks a lease", func(w *world) {
		w.wantSuppressedBy(w.intentTo("before", "a"), "")
		s := w.lostSuppression("sup_1", "a")
		s.Origin = notifier.SuppressionOrigin{Account: "main", Sender: "+15005550006", List: "news", Topic: "tips", Refusal: true}
		w.mergeSuppressions(s)
		wantEqual(w, "rows", w.suppressionsByID(s.ID), []notifier.Suppression{s})
		w.wantSuppressedBy(w.intentTo("blocked", "a"), s.ID)
		w.mergeSuppressions(w.endedSuppression(s))
		w.wantSuppressedBy(w.intentTo("after", "a"), "")
	}},
	{"an ended suppression wins, and otherwise the later one", func(w *world) {
		for _, id := range []string{"together", "reversed", "apart"} {
			first := w.lostSuppression(id, id)
			w.advanceClock(time.Second)
			later := w.lostSuppression(id, id)
			later.Evidence = "a second letter"
			for _, pair := range [][]notifier.Suppression{{later, first}, {w.endedSuppression(first), later}} {
				switch id {
				case "together":
					w.mergeSuppressions(pair...)
				case "reversed":
					w.mergeSuppressions(pair[1], pair[0])
				default:
					w.mergeSuppressions(pair[1])
					w.mergeSuppressions(pair[0])
					w.mergeSuppressions(pair[1])
				}
				wantEqual(w, id, w.suppressionsByID(id), pair[:1])
			}
		}
	}},
	{"a suppression is omitted beside an equivalent active one, and replaces one that ends", func(w *world) {
		stored := w.suppress(w.lostSuppression("", "a"))
		lost := w.lostSuppression("sup_lost", "a")
		w.mergeSuppressions(lost)
		w.wantSuppressions(notifier.SuppressionFilter{Address: "a"}, stored)
		w.mergeSuppressions(lost, w.endedSuppression(stored))
		w.wantSuppressedBy(w.intentTo("k", "a"), lost.ID)
	}},
	{"consent, reports and fan-outs", func(w *world) {
		now := w.clock.Now()
		stop := ledger.Consent{Kind: ledger.OptOut, Channel: notifier.ChannelSMS, Address: "+15555550100", Status: "STOP", ChosenAt: now, StoredAt: now}
		earlier := stop
		earlier.ChosenAt = now.Add(-time.Hour)
		stored := w.createFanout("stored", "offer")
		lost := stored
		lost.Key = "lost"
		lost.ID = fanout.ID(tenant, lost.Key)
		c := journal.Choices{Consents: []ledger.Consent{stop, earlier, stop}, Reports: []string{"digest", "digest"}}
		for _, f := range []fanout.Fanout{stored, lost} {
			f.CancelledAt = now
			f.CancelledBy = "ann"
			c.Fanouts = append(c.Fanouts, journal.CancelledFanout{Fanout: f, Reason: notifier.ReasonOperator})
		}
		w.advanceClock(time.Second)
		w.mergeChoices(c)
		consents, err := w.l.Consents(w.ctx, stop.Channel, stop.Address)
		wantEqual(w, "consents", []any{consents, err}, []any{[]ledger.Consent{stop}, nil})
		found, err := w.l.HasChoice(w.ctx, "digest")
		wantEqual(w, "report", []any{found, err}, []any{true, nil})
		for _, want := range c.Fanouts {
			got, err := w.l.Fanout(w.ctx, tenant, want.ID)
			wantEqual(w, "fan-out", []any{got, err}, []any{&want.Fanout, nil})
			w.addMember(want.ID, "u_1", 1)
			wantEqual(w, "a member's cancellation", w.leaseOnlyDue(me).Cancelled, notifier.ReasonOperator)
		}
	}},
	{"a merged resume is final, and releases deliveries", func(w *world) {
		p := notifier.Pause{ID: "pau_lost", Type: "digest", Cause: notifier.PauseOperator, Why: "a typo", By: "ann", Since: w.clock.Now()}
		w.mergeChoices(journal.Choices{Pauses: []notifier.Pause{p}})
		w.wantPauses(p)
		id := w.acceptPaused(w.longLivedIntent("k", "digest"))
		w.sweep(false)
		w.wantPaused(id)
		resumed := p
		resumed.EndedAt = w.clock.Now()
		resumed.EndedBy = "bob"
		w.mergeChoices(journal.Choices{Pauses: []notifier.Pause{resumed, p}})
		wantEqual(w, "rows", w.pausesByID(p.ID), []notifier.Pause{resumed})
		w.sweep(false)
		w.wantDue(id)
	}},
	{"a lost version makes older ones stale, and can be submitted again", func(w *world) {
		in := w.versionedIntent("older", 2)
		w.accept(in)
		w.mergeChoices(journal.Choices{Versions: []journal.Version{{Entity: in.Entity[:], Number: 3}, {Entity: in.Entity[:], Number: 1}}})
		w.accept(w.versionedIntent("older again", 2))
		w.wantAllStaleExcept(2, "")
		w.advanceClock(leaseFor)
		w.accept(w.versionedIntent("lost", 3))
		w.mergeChoices(journal.Choices{Versions: []journal.Version{{Entity: in.Entity[:], Number: 3}}})
		w.wantAllStaleExcept(1, "lost")
	}},
	{"a cancelled version cannot be submitted again", func(w *world) {
		in := w.versionedIntent("stored", 3)
		w.accept(in)
		w.mergeChoices(journal.Choices{Versions: []journal.Version{{Entity: in.Entity[:], Number: 3, Cancels: true}}})
		w.accept(w.versionedIntent("again", 3))
		w.wantAllStaleExcept(2, "")
	}},
	{"lost records are kept once, until their key expires", func(w *world) {
		now := w.clock.Now().Truncate(time.Second)
		short := journal.Record{Kind: journal.Permit, At: now, Key: -1, KeyExpiry: now.Add(time.Minute)}
		sibling, long := short, short
		sibling.Effect = 1
		long.Key = 2
		long.KeyExpiry = now.Add(time.Hour)
		for range 2 {
			w.noError(w.l.KeepLostRecords(w.ctx, []journal.Record{short, sibling, long, short}))
		}
		wantRecords := func(keys []journal.Digest, want ...journal.Record) {
			w.Helper()
			got, err := w.l.LostRecords(w.ctx, keys)
			w.noError(err)
			slices.SortFunc(got, func(a, b journal.Record) int { return cmp.Compare(a.Effect, b.Effect) })
			wantEqual(w, "records", got, want)
		}
		wantRecords([]journal.Digest{3})
		wantRecords([]journal.Digest{-1, 3, -1}, short, sibling)
		wantEqual(w, "LostUntil", w.journalState().LostUntil, long.KeyExpiry)
		w.advanceClock(2 * time.Minute)
		for _, want := range []int{1, 1, 0} {
			n, err := w.l.TrimLostRecords(w.ctx, 1)
			wantEqual(w, "trimmed", []any{n, err}, []any{want, nil})
		}
		wantRecords([]journal.Digest{-1, 2}, long)
	}},
	{"progress is stored only from the current position", func(w *world) {
		wantEqual(w, "initial state", w.journalState(), journal.State{})
		p := w.pauseAfterRestore()
		want := journal.State{Position: 5, Skips: []journal.Skip{{Key: "ann", Since: w.clock.Now()}},
			Repair: journal.Repair{Pause: p.ID, GapStart: w.clock.Now().Add(-time.Hour), Sends: 3}}
		w.noError(w.l.StoreSkips(w.ctx, want.Skips))
		w.noError(w.l.StoreProgress(w.ctx, &journal.Progress{To: 5, Repair: want.Repair, Report: "first"}))
		w.noError(w.l.StoreProgress(w.ctx, &journal.Progress{To: 9, Repair: journal.Repair{Pause: p.ID}, Report: "outdated"}))
		wantEqual(w, "state", w.journalState(), want)
		p.Report = "first"
		p.GapStart = want.Repair.GapStart
		w.wantPauses(p)
	}},
}

// repairRows checks that a ledger stores each kind of repair. Package route tests the rules.
func repairRows() (rows []row) {
	starts := map[string]func(*world) notifier.DeliveryID{
		"pending":   func(w *world) notifier.DeliveryID { return w.acceptPending(claimFirst) },
		"leased":    func(w *world) notifier.DeliveryID { return w.acceptLeased(sendFirst).ID },
		"permitted": func(w *world) notifier.DeliveryID { return w.acceptPermitted().ID },
	}
	for _, c := range []struct {
		name   string
		starts []string
		kind   journal.Kind
		// These are the record's values, and the delivery's after the repair.
		state   notifier.State
		reason  notifier.Reason
		effects int
	}{
		{"a send", []string{"pending", "leased", "permitted"}, journal.Result, notifier.StateSent, "", 1},
		{"a rejection", []string{"pending", "leased", "permitted"}, journal.Result, notifier.StateRejected, notifier.ReasonInvalidAddress, 0},
		{"an unknown outcome", []string{"pending", "permitted"}, journal.Result, notifier.StateUnknown, notifier.ReasonReplyLost, 1},
		{"an open permit", []string{"pending"}, journal.Permit, notifier.StateUnknown, notifier.ReasonWorkerLost, 1},
		{"a receipt", []string{"pending", "permitted"}, journal.Receipt, notifier.StateDelivered, "", 1},
		{"a resolution", []string{"pending"}, journal.Resolution, notifier.StateSent, "", 1},
		{"a cancellation", []string{"pending", "leased"}, journal.Cancel, notifier.StateCancelled, notifier.ReasonCaller, 0},
		{"a cancellation", []string{"permitted"}, journal.Cancel, notifier.StateUnknown, notifier.ReasonWorkerLost, 1},
		{"an erasure", []string{"pending", "leased"}, journal.Erasure, notifier.StateCancelled, notifier.ReasonForgotten, 0},
	} {
		for _, start := range c.starts {
			rows = append(rows, row{c.name + " ends a " + start + " delivery", func(w *world) {
				id := starts[start](w)
				result := w.repair(w.newRecord(id, c.kind, c.state, c.reason))
				wantEqual(w, "finished", result.Finished, map[notifier.ID][]bool{id.Notification: {true}})
				wantEqual(w, "ended", len(result.Ended), 1)
				w.advanceClock(2 * leaseFor)
				wantEqual(w, "swept", w.sweep(false), nil)
				w.wantNoLeases("repaired deliveries", w.lease(10, you))
				w.wantState(id, c.state, c.reason, c.effects)
				w.wantChanges("a repair")
			}})
		}
	}
	return append(rows,
		row{"a permit that the ledger has stays with its worker", func(w *world) {
			l := w.acceptPermitted()
			result := w.repair(w.newRecord(l.ID, journal.Permit, "", ""))
			wantEqual(w, "finished", result.Finished, map[notifier.ID][]bool{l.ID.Notification: {false}})
			wantEqual(w, "verdict", w.complete(me, w.sentCompletion(l.LeaseID())).Verdict, ledger.VerdictDone)
		}},
		row{"a repair fences the worker of a lease", func(w *world) {
			l := w.acceptLeased(claimFirst)
			w.repair(w.newRecord(l.ID, journal.Result, notifier.StateSent, ""))
			wantEqual(w, "permit", w.permit(me, l.LeaseID()), false)
		}},
		row{"a send corrects an unknown outcome", func(w *world) {
			id := w.acceptAndExpirePermit().ID
			w.repair(w.newRecord(id, journal.Result, notifier.StateSent, ""))
			wantEqual(w, "state", w.deliveryState(id).State, notifier.StateSent)
		}},
		row{"a resolution as not sent is stored once", func(w *world) {
			id := w.acceptAndExpirePermit().ID
			w.repair(w.newRecord(id, journal.Resolution, "", ""))
			already, err := w.resolve(id, false)
			wantEqual(w, "already resolved", []any{already, err}, []any{true, nil})
		}},
		row{"a missing notification is omitted", func(w *world) {
			missing := notifier.NewID(w.clock.Now(), 0, [8]byte{})
			got, err := w.l.RepairNotifications(w.ctx, map[notifier.ID][]journal.Record{missing: {{Kind: journal.Erasure}}})
			w.noError(err)
			wantEqual(w, "result", got, route.Repaired{})
		}},
		row{"a fallback's send ends its route", bothOrders(func(w *world, o notifier.Order) {
			in := w.routedIntent(o, 1, 2, 3)
			in.Key = string(o)
			id := w.accept(in)[0].ID
			w.leaseOnlyDue(me)
			w.repair(w.newRecord(notifier.DeliveryID{Notification: id, Ordinal: 1}, journal.Result, notifier.StateSent, ""))
			w.advanceClockAndRoutes(time.Second)
			w.wantRoute(id, hopGaveUp, "sent", hopGaveUp)
		})},
		row{"a rejection starts the fallback", func(w *world) {
			id := w.accept(w.routedIntent(claimFirst, 1, 2))[0].ID
			w.repair(w.newRecord(notifier.DeliveryID{Notification: id}, journal.Result, notifier.StateRejected, notifier.ReasonInvalidAddress))
			w.advanceClockAndRoutes(time.Second)
			w.wantRoute(id, "rejected/invalid_address", hopDue)
		}},
		row{"a bounce reopens a closed route", func(w *world) {
			id := w.accept(w.routedIntent(sendFirst, 1, 2))[0].ID
			h := w.leaseAndPermit()
			w.complete(me, w.sentCompletion(h))
			w.advanceRoute(id, nil)
			w.repair(w.newRecord(h.ID, journal.Receipt, notifier.StateRejected, notifier.ReasonRefused))
			w.advanceClockAndRoutes(time.Second)
			w.wantRoute(id, hopBounced, hopGaveUp, hopDue)
		}},
	)
}
