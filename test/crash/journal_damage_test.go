package crash

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// journalDamage is something that happens to a journal.
type journalDamage struct {
	name   string
	layout journalLayout
	apply  func(*journalSite)
	// report is a part of the next restore's report. A journal that has lost its end looks like a quiet service.
	report string
}

func journalDamages() []journalDamage {
	const manual = "manual steps"
	all := []journalDamage{
		{"deleted", withSQLite, (*journalSite).deleteJournal, manual},
		{"deleted", withPostgres, (*journalSite).deleteJournal, manual},
		{"refused", withPostgres, func(s *journalSite) { allowStreams(s.t, s.redis[0], false) }, manual},
	}
	for seed := range e2e.ByScale(uint64(2), 20) {
		for _, layout := range []journalLayout{withSQLite, withPostgres} {
			truncate := func(s *journalSite) { s.truncateJournal(rand.New(rand.NewPCG(seed, 0))) }
			all = append(all, journalDamage{fmt.Sprint("truncated with seed ", seed), layout, truncate, ""})
		}
	}
	return e2e.SampleOrAll(all[:1], all)
}

// truncateJournal cuts each file at a random byte, and each stream at a random entry.
func (s *journalSite) truncateJournal(random *rand.Rand) {
	s.t.Helper()
	if s.layout == withSQLite {
		for _, name := range s.journalFiles("*") {
			info, err := os.Stat(name)
			s.RequireNoError(err)
			s.RequireNoError(os.Truncate(name, random.Int64N(info.Size()+1)))
		}
		return
	}
	client, ctx := s.redis[0].Client(), s.t.Context()
	for _, part := range []string{"sends", "choices"} {
		key := client.Keys(ctx, "*}:journal:"+part).Val()[0]
		entries := client.XRange(ctx, key, "-", "+").Val()
		for _, entry := range entries[random.IntN(len(entries)):] {
			s.RequireNoError(client.XDel(ctx, key, entry.ID).Err())
		}
	}
}

// A server with an intact ledger keeps sending and accepting opt-outs, also after a restart.
func TestJournal_DamageStopsNoHealthyServer(t *testing.T) {
	t.Parallel()
	for _, damage := range journalDamages() {
		t.Run(string(damage.layout)+"/"+damage.name, func(t *testing.T) {
			t.Parallel()
			s := newJournalSite(t, damage.layout)
			work := func(first int) {
				t.Helper()
				messages := s.webhooks("once", first, first+5)
				s.run("suppress", "-address", messages[0].Address())
				s.sendAndAwait(messages...)
				s.wantCopies("suppressed", 0, messages[0])
				s.wantCopies("not suppressed", 1, messages[1:]...)
				if pauses := s.ListPauses(t); len(pauses) > 0 {
					t.Errorf("got the pauses %+v, want none", pauses)
				}
			}
			work(0)
			damage.apply(s)
			work(10)
			s.EachNode((*e2e.Server).Kill)
			damage.apply(s)
			s.EachNode((*e2e.Server).Start)
			work(20)
		})
	}
}

// With a damaged journal, a restore still repeats no claim_first message before the resume, and loses no unsent one.
func TestJournal_DamageLeavesTheManualRestore(t *testing.T) {
	t.Parallel()
	for _, damage := range journalDamages() {
		t.Run(string(damage.layout)+"/"+damage.name, func(t *testing.T) {
			t.Parallel()
			s := newJournalSite(t, damage.layout)
			holdOnce := s.PauseType(t, "once")
			s.PauseType(t, "held")
			s.AwaitPauses(t, 2)
			sent, unsent := s.webhooks("once", 0, 10), s.webhooks("held", 10, 20)
			sentIDs, unsentIDs := s.submit(sent...), s.submit(unsent...)
			s.backUp()
			s.ResumePause(t, holdOnce)
			s.Nodes[0].AwaitFinished(sentIDs)
			s.EachNode((*e2e.Server).Stop)
			damage.apply(s)

			rewind := s.restore()
			if !strings.Contains(rewind.Report, damage.report) {
				t.Errorf("got the report %q, want %q", rewind.Report, damage.report)
			}
			for _, p := range s.ListPauses(t) {
				if p.ID != rewind.ID {
					s.ResumePause(t, p.ID)
				}
			}
			urgent := s.webhooks("again", 20, 22)
			s.sendAndAwait(urgent...)
			s.wantCopies("new send_first message", 1, urgent...)
			s.wantCopies("before the resume", 0, unsent...)
			s.run("cancel", "-type", "once", "-yes")
			s.run("resume", rewind.ID)
			s.Nodes[0].AwaitFinished(unsentIDs)
			s.wantCopies("sent in the gap", 1, sent...)
			s.wantCopies("unsent", 1, unsent...)
		})
	}
}

// A refused journal is reported until the ACL is fixed. It then catches up with what it has missed.
func TestJournal_RefusalEndsWithItsCause(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	s := newJournalSite(t, withPostgres)
	awaitStatus := func(want int, text string) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprintf("/statusz has the status %d", want), func() bool {
			code, body := s.Nodes[0].ReadStatus("")
			return code == want && strings.Contains(body, text)
		})
	}
	awaitStatus(http.StatusOK, "")
	s.backUp()
	allowStreams(t, s.redis[0], false)
	messages := s.webhooks("once", 0, 6)
	s.run("suppress", "-address", messages[0].Address())
	s.sendAndAwait(messages[1:]...)
	awaitStatus(http.StatusFailedDependency, "journal")
	expectExit(t, s.Nodes[0].Dir, 3, "the journal cannot be written", "check", "-live")

	allowStreams(t, s.redis[0], true)
	awaitStatus(http.StatusOK, "")
	s.EachNode((*e2e.Server).Stop)
	s.ResumePause(t, s.restore().ID)
	s.sendAndAwait(messages...)
	s.wantCopies("suppressed", 0, messages[0])
	s.wantCopies("sent in the gap", 1, messages[1:]...)
}
