//go:build measure

package service

import (
	"database/sql"
	"fmt"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	plantedDuplicates = 100
	maxFirstPage      = 2 * time.Second
	maxWholeList      = 30 * time.Second
)

// plantDuplicatesSQL gives evenly spread deliveries an earlier attempt with an unknown outcome. attempts is the
// ledger's table of such attempts, and moreColumns lists the columns that only this ledger has.
func plantDuplicatesSQL(attempts, moreColumns string) string {
	return fmt.Sprintf(`UPDATE outcome SET maybe = 1, tries = 1, fence = 2 WHERE nid IN (
			SELECT nid FROM (SELECT nid, row_number() OVER (ORDER BY nid) - 1 AS i, count(*) OVER () AS total FROM outcome WHERE state = 'sent') sent
			WHERE i %% (total / %[1]d) = 0 ORDER BY i LIMIT %[1]d);
		INSERT INTO %[2]s (nid, ordinal, fence, owner, ended, outcome, reason, maybe, provider_status, provider_id, started_at, finished_at, unit%[3]s)
			SELECT nid, ordinal, 1, owner, 'returned', 'unknown', 'reply_lost', true, '', '', started_at, finished_at, unit%[3]s
			FROM outcome WHERE maybe = 1`, plantedDuplicates, attempts, moreColumns)
}

func TestMeasureDuplicates_SQLite(t *testing.T) {
	p := measuredProject(t, "")
	measuredService(t, p, 0).end()
	fillSQLite(t, p.LedgerFile, *manyRows)
	db, err := sql.Open("sqlite", p.LedgerFile)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(t.Context(), plantDuplicatesSQL("attempt", ", d")); err != nil {
		t.Fatal(err)
	}
	measureDuplicateList(t, measuredService(t, p, 0))
}

func TestMeasureDuplicates_Postgres(t *testing.T) {
	url := servertest.NewPostgres(t, "max_wal_size=8GB").Database(t)
	if _, err := postgres.Migrate(t.Context(), url); err != nil {
		t.Fatal(err)
	}
	p := measuredProject(t, "ledger: "+url+"\nclaims: "+servertest.NewRedis(t).URL()+"\n")
	measuredService(t, p, 0).end()
	fillPostgres(t, url, *manyRows)
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), plantDuplicatesSQL("attempt_end", "")); err != nil {
		t.Fatal(err)
	}
	measureDuplicateList(t, measuredService(t, p, 0))
}

// measureDuplicateList times the dashboard's first page of possible duplicates, and the export of all of them.
func measureDuplicateList(t *testing.T, m *measured) {
	command := exec.Command(testkit.Binary(t), "list", "-server", m.URL(), "-possibly", "duplicated", "-csv")
	command.Env = []string{}

	page := httptest.NewRecorder()
	began := time.Now()
	m.pages.ServeHTTP(page, httptest.NewRequest("GET", "http://localhost/notifications?possibly=duplicated&within=all", nil))
	took := time.Since(began).Round(time.Millisecond)
	rows := strings.Count(page.Body.String(), "possibly duplicated")
	t.Logf("the first page has %d rows, and took %s", rows, took)
	if rows == 0 || took > maxFirstPage {
		t.Errorf("want a page with rows within %s", maxFirstPage)
	}

	began = time.Now()
	out, err := command.Output()
	took = time.Since(began).Round(time.Millisecond)
	rows = strings.Count(string(out), ",duplicated\n")
	t.Logf("the command listed %d of %d notifications in %s", rows, *manyRows, took)
	if err != nil || rows != plantedDuplicates || took > maxWholeList {
		t.Errorf("got the error %v; want %d rows within %s", err, plantedDuplicates, maxWholeList)
	}
}
