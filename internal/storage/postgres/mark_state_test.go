package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func wantMarkState(t *testing.T, when string, l *postgres.Ledger, mark string, want ledger.MarkState) {
	t.Helper()
	if got, err := l.MarkState(t.Context(), mark); err != nil || got != want {
		t.Errorf("%s: got %+v, %v; want %+v", when, got, err, want)
	}
}

func TestMarkState_LoadedFromADump(t *testing.T) {
	t.Parallel()
	server := servertest.SharedPostgres(t)
	url := pooledDatabase(t)
	original := openTestLedger(t, url)
	dumped := wantKnownMark(t, original, "")
	dump, _ := server.Dump(url) // servertest fails the test on errors
	acceptOne(t, original, "later")
	later := wantKnownMark(t, original, dumped)

	copyURL := server.Database(t)
	_ = server.LoadDump(copyURL, dump)
	copied := openTestLedger(t, nodeRoleURL(t, copyURL))
	wantMarkState(t, "the original", original, later, ledger.MarkState{IssuedMark: true})
	wantMarkState(t, "the copy, without a mark", copied, "", ledger.MarkState{Loaded: true})
	wantMarkState(t, "the copy, with its last mark", copied, dumped, ledger.MarkState{Loaded: true, IssuedMark: true})
	wantMarkState(t, "the copy, with a later mark", copied, later, ledger.MarkState{Loaded: true, LacksMark: true})
	wantKnownMark(t, copied, dumped)
	wantMarkState(t, "the copy, after its own mark", copied, dumped, ledger.MarkState{IssuedMark: true})
	for range 20 {
		wantKnownMark(t, copied, "")
	}
	wantMarkState(t, "the copy, once it has overtaken the original", copied, later, ledger.MarkState{})
}

func TestMarkState_MaintenanceIsNotALoad(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	l := openTestLedger(t, url)
	wantMarkState(t, "a new ledger", l, "", ledger.MarkState{})
	mark := wantKnownMark(t, l, "")
	for _, statement := range []string{"VACUUM FREEZE mark", "VACUUM FULL mark", "CLUSTER mark USING mark_pkey", "SELECT FROM mark FOR UPDATE"} {
		execSQL(t, url, statement)
		wantMarkState(t, statement, l, mark, ledger.MarkState{IssuedMark: true})
	}
}

// Ledgers that releases up to 0.21.0 wrote last have random positive tokens.
func TestMarkState_TokenOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	url := pooledDatabase(t)
	l := openTestLedger(t, url)
	mark := wantKnownMark(t, l, "")
	execSQL(t, url, `UPDATE mark SET n = n + 1, recent = (9223372036854775807 || recent)[1:16]`)
	wantMarkState(t, "after that token", l, mark, ledger.MarkState{IssuedMark: true})
}

func TestMarkState_Paused(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	for _, cause := range []notifier.PauseCause{notifier.PauseOperator, notifier.PauseRewound} {
		p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: cause})
		if err != nil {
			t.Fatal(err)
		}
		wantMarkState(t, string(cause), l, "", ledger.MarkState{Paused: cause == notifier.PauseRewound})
		if _, _, err := l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
			t.Fatal(err)
		}
		wantMarkState(t, "after the resume", l, "", ledger.MarkState{})
	}
}

func TestMark_AdvancesAfterAProbe(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	mark := wantKnownMark(t, l, "")
	for range 2 { // the first probe can commit a partition
		if err := l.Probe(t.Context()); err != nil {
			t.Fatal(err)
		}
		next := wantKnownMark(t, l, mark)
		if next == mark {
			t.Error("an idle, writable ledger kept its mark")
		}
		mark = next
	}
}

// After a forced resume, the ledger must replace the running copy's mark in Redis, so that the copy pauses.
func TestMark_ReplacesACopysMarkAfterAResume(t *testing.T) {
	t.Parallel()
	l := openTestLedger(t, pooledDatabase(t))
	p, err := l.Pause(t.Context(), notifier.Pause{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Resume(t.Context(), p.ID, "ann", ""); err != nil {
		t.Fatal(err)
	}
	own := wantKnownMark(t, l, "")
	if got := wantKnownMark(t, l, own); got != own {
		t.Errorf("got the mark %s without a commit, want %s", got, own)
	}
	const ofCopy = "1.0.1000.-7" // has a higher number than this ledger's marks
	if got := wantKnownMark(t, l, ofCopy); got == ofCopy {
		t.Error("the ledger kept the copy's mark")
	}
}

// xmin has only the low 32 bits of a transaction ID, as an unsigned number.
func TestMarkState_TokenAfterWraparound(t *testing.T) {
	t.Parallel()
	conn := connectDirectly(t, servertest.SharedPostgres(t).URL())
	for _, id := range []int64{3, 1<<31 - 1, 1 << 31, 1<<32 - 1, 1<<32 + 3, 900<<32 + 1<<31 + 7} {
		for _, random := range []int64{0, 1<<31 - 1} {
			for xmin, want := range map[uint32]bool{uint32(id): false, uint32(id) - 1: true} {
				var token int64
				var loaded bool
				err := conn.QueryRow(t.Context(), postgres.TokenCheckSQL(id, xmin), random).Scan(&token, &loaded)
				if err != nil || token >= 0 || loaded != want {
					t.Errorf("transaction %d, xmin %d: got token %d, loaded %t, %v; want a negative token and %t", id, xmin, token, loaded, err, want)
				}
			}
		}
	}
}
