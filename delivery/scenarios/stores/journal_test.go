package stores

import (
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestJournal_Resubmission(t *testing.T) {
	t.Parallel()
	req := deliverytest.NoteRequest("k")
	deadToken := deliverytest.Response{Result: deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonInvalidAddress)}
	for name, tc := range map[string]struct {
		policy    string
		responses []deliverytest.Response
		want      string
		calls     int
	}{
		"sent":             {claimFirstPush, nil, "sent", 1},
		"unknown":          {claimFirstPush, []deliverytest.Response{deliverytest.RespondLost}, "unknown reply_lost", 1},
		"rejected":         {claimFirstPush, []deliverytest.Response{deliverytest.RespondRefused}, "rejected refused", 1},
		"awaiting a retry": {claimFirstPush, []deliverytest.Response{deliverytest.RespondRetryAfter(10 * time.Minute)}, "sent", 2},
		"send_first with a lost response": {"order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\nretry: {initial: 10m, max: 10m}",
			[]deliverytest.Response{deliverytest.RespondLost}, "sent", 2},
		"fallback was sent": {claimFirstRoute, []deliverytest.Response{deadToken}, "rejected invalid_address, sent", 2},
	} {
		runJournalScenario(t, name, tc.policy, func(s *journalScenario) {
			s.ScriptResponses(tc.responses...)
			s.Submit(req)
			time.Sleep(2 * time.Second)
			s.restoreAndResume("Submit them again")
			s.WantEnd(s.Submit(req), tc.want)
			s.wantCallCount(tc.calls)
		})
	}
	runJournalScenario(t, "key is reused after its window", claimFirstPush+"expires_after: 1m\ntombstone: 1m\ndedupe_window: 10m", func(s *journalScenario) {
		s.WantEnd(s.Submit(req), "sent")
		s.restoreAndResume("1 send,")
		time.Sleep(12 * time.Minute)
		s.WantEnd(s.Submit(req), "sent")
		s.wantCallCount(2)
	})
	runJournalScenario(t, "other key to the same address", claimFirstPush, func(s *journalScenario) {
		s.WantEnd(s.Submit(req), "sent")
		s.restoreAndResume("1 send,")
		other := req
		other.Key = "other"
		s.WantEnd(s.Submit(other), "sent")
		s.wantCallCount(2)
	})
	runJournalScenario(t, "same backup twice", claimFirstPush, func(s *journalScenario) {
		for range 3 {
			s.WantEnd(s.Submit(req), "sent")
			s.restoreAndResume("Submit them again")
		}
		s.wantCallCount(1)
	})
}

func TestJournal_Redrive(t *testing.T) {
	t.Parallel()
	runJournalScenario(t, "lost redrive is not sent twice", claimFirstPush, func(s *journalScenario) {
		s.ScriptResponses(deliverytest.RespondRefused)
		id := s.Submit(deliverytest.NoteRequest("k"))
		s.resolveAsNotSent(id)
		s.backUp()
		s.must(s.RedriveFirst(id))
		s.wantCallCount(2)
		s.restoreAndResume("1 send,")
		s.must(s.RedriveFirst(id))
		s.wantCallCount(2)
	})
	runJournalScenario(t, "resolution still allows a redrive", claimFirstPush, func(s *journalScenario) {
		s.ScriptResponses(deliverytest.RespondRefused)
		s.resolveAsNotSent(s.Submit(deliverytest.NoteRequest("k")))
		s.restoreAndResume("0 sends")
		s.must(s.RedriveFirst(s.Submit(deliverytest.NoteRequest("k"))))
		s.wantCallCount(2)
	})
}

func TestJournal_Versions(t *testing.T) {
	t.Parallel()
	version := func(key string, n int64, delay time.Duration) notifier.Request {
		req := scheduledNote(key, delay)
		req.Recipient, req.Entity, req.Version = "u_1", "booking-1", n
		return req
	}
	runJournalScenario(t, "older version stays replaced", claimFirstPush, func(s *journalScenario) {
		first := s.Submit(version("first", 1, time.Minute))
		s.backUp()
		second := version("second", 2, 2*time.Minute)
		s.Submit(second)
		s.restoreAndResume("Submit them again")
		time.Sleep(90 * time.Second)
		s.WantEnd(first, "suppressed stale")
		s.WantEnd(s.Submit(second), "sent")
		s.wantCallCount(1)
	})
	runJournalScenario(t, "cancellation by version", claimFirstPush, func(s *journalScenario) {
		s.Submit(version("first", 1, time.Minute))
		s.backUp()
		s.Accept(notifier.Request{Tenant: "default", Key: "cancel", Type: "note", Recipient: "u_1", Entity: "booking-1", Version: 2, Cancel: true})
		s.restoreAndResume("1 cancellation")
		time.Sleep(2 * time.Minute)
		s.wantCallCount(0)
		s.WantEnd(s.Submit(version("third", 3, 0)), "sent")
	})
}

func TestJournal_Skip(t *testing.T) {
	t.Parallel()
	runJournalScenario(t, "omits only the key's later choices", claimFirstPush, func(s *journalScenario) {
		early, late, others := s.Submit(scheduledNote("early", time.Minute)), s.Submit(scheduledNote("late", time.Minute)), s.Submit(scheduledNote("others", time.Minute))
		s.backUp()
		s.cancel(early, "ops")
		time.Sleep(time.Second)
		mistake := time.Now()
		s.cancel(late, "ops")
		s.cancel(others, "support")
		s.restoreAndResume("2 cancellations", journal.Skip{Key: "ops", Since: mistake})
		s.WantEnd(early, "cancelled operator")
		s.WantEnd(others, "cancelled operator")
		s.WantEnd(late, "sent")
	})
}

func TestJournal_Faults(t *testing.T) {
	t.Parallel()
	isReported := func(s *journalScenario) bool { return slices.Contains(s.Engine.Faults(), "journal: permission denied") }
	runJournalScenario(t, "hanging journal delays one send briefly", claimFirstPush, func(s *journalScenario) {
		s.journal.hanging.Store(true)
		s.Submit(deliverytest.NoteRequest("first"))
		time.Sleep(501 * time.Millisecond)
		s.WantStates(s.Submit(deliverytest.NoteRequest("second")), "sent")
		s.wantCallCount(2)
	})
	runJournalScenario(t, "failed appends are repeated", claimFirstPush, func(s *journalScenario) {
		s.journal.failing.Store(true)
		sent, cancelled := deliverytest.NoteRequest("sent"), scheduledNote("cancelled", time.Minute)
		s.WantEnd(s.Submit(sent), "sent")
		s.cancel(s.Submit(cancelled), "ops")
		time.Sleep(5 * time.Second)
		if !isReported(s) {
			s.T.Errorf("got the faults %v, want the journal", s.Engine.Faults())
		}
		s.journal.failing.Store(false)
		time.Sleep(5 * time.Second)
		if isReported(s) {
			s.T.Error("the journal is still reported after it has recovered")
		}
		s.restoreAndResume("1 send, 0 opt-outs, 1 cancellation and 0 erased notifications.\nRequests since")
		s.WantEnd(s.Submit(sent), "sent")
		s.WantEnd(s.Submit(cancelled), "cancelled operator")
		s.wantCallCount(1)
	})
	runJournalScenario(t, "restart loses the failed appends", claimFirstPush, func(s *journalScenario) {
		s.journal.failing.Store(true)
		s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "sent")
		s.restart(func() { s.journal.failing.Store(false) })
		time.Sleep(5 * time.Second)
		s.restoreAndResume("it may lack records from")
		time.Sleep(5 * time.Second)
		s.backUp()
		s.WantEnd(s.Submit(deliverytest.NoteRequest("later")), "sent")
		s.restoreAndResume("Submit them again")
	})
	runJournalScenario(t, "restarts are no rewind", claimFirstPush, func(s *journalScenario) {
		for i := range 3 {
			s.WantEnd(s.Submit(deliverytest.NoteRequest(deliverytest.NumberedKey(i))), "sent")
			time.Sleep(time.Duration(i) * time.Second)
			s.restart(func() {})
		}
	})
}
