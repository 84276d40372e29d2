package postgres

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/transfer"
)

// Dump is a backup that has been checked to hold one ledger.
type Dump struct {
	file string
	dumpContents
	// pauseID is derived from the file, so that a repeated restore recognizes its own result.
	pauseID string
}

// OpenDump reads the table of contents of a file in pg_dump's custom format.
func OpenDump(ctx context.Context, file string) (*Dump, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file: pass the backup file", file)
	}
	digest := sha256.New()
	if _, err := io.Copy(digest, io.LimitReader(f, 1<<20)); err != nil { // the header has the time of the dump
		return nil, err
	}
	contents, err := readDumpContents(ctx, file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &Dump{file: file, dumpContents: contents, pauseID: notifier.PauseID(notifier.ID(digest.Sum(nil)[:16]))}, nil
}

// Restore loads the dump into a schema without a ledger, in one transaction that also creates a ledger_rewound pause. It
// then migrates the ledger, and grants the nodes' role its permissions. nodeURL may be empty. If the dump has already been
// loaded and its pause is active, Restore repeats only the later steps.
func (d *Dump) Restore(ctx context.Context, url, nodeURL string, progress func(step string)) (GrantChanges, error) {
	progress("loading the dump")
	if err := d.load(ctx, url); err != nil {
		return GrantChanges{}, fmt.Errorf("nothing was restored: %w", err)
	}
	var changes GrantChanges
	_, err := MigrateWithProgress(ctx, url, progress)
	if err == nil {
		nodeLogin := ""
		if cfg, err := parseURL(nodeURL); err == nil && nodeURL != "" {
			nodeLogin = cfg.ConnConfig.User
		}
		changes, err = updateGrants(ctx, url, nodeLogin)
	}
	if err != nil {
		return changes, fmt.Errorf("the data is restored, but the ledger is not ready: %w; fix the cause, and rerun the command", err)
	}
	return changes, nil
}

func (d *Dump) load(ctx context.Context, url string) (err error) {
	const (
		// The lock also waits for the commit of a restore that was killed.
		lock    = withoutTimeoutsSQL + `; SET LOCAL synchronous_commit = on; SELECT pg_advisory_xact_lock(hashtextextended('notifier restore', 0))`
		inspect = `SELECT to_regclass('attempt_end') IS NOT NULL, coalesce(current_schema(), '')`
	)
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	return pgx.BeginTxFunc(ctx, c, readCommitted, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, lock); err != nil {
			return err
		}
		var hasLedger bool
		var target string
		switch err := tx.QueryRow(ctx, inspect).Scan(&hasLedger, &target); {
		case err != nil:
			return err
		case hasLedger:
			return d.checkIsLoaded(ctx, tx)
		case target != d.schema:
			return fmt.Errorf("the dump's ledger is in the schema %q: create that schema, and add it to the owner's and the nodes' URLs as search_path", d.schema)
		}
		if err := d.runScript(ctx, c.PgConn()); err != nil {
			return withMigrationAdvice(err)
		}
		if _, err := tx.Exec(ctx, `SELECT set_config('search_path', $1, true)`, pgx.Identifier{d.schema}.Sanitize()); err != nil {
			return err
		}
		if err := checkSchemaIsNotNewer(ctx, tx); err != nil {
			return err
		}
		return d.createPause(ctx, tx)
	})
}

func (d *Dump) checkIsLoaded(ctx context.Context, tx pgx.Tx) error {
	var isLoaded bool
	err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pause WHERE id = $1 AND resumed_at IS NULL)`, d.pauseID).Scan(&isLoaded)
	if err != nil || !isLoaded {
		return errors.New("the database already has a ledger: restore into an empty database")
	}
	return nil
}

// createPause works on the schemas of all releases.
func (d *Dump) createPause(ctx context.Context, tx pgx.Tx) error {
	const inspect = `SELECT (SELECT accepted_at FROM notification ORDER BY nid DESC LIMIT 1),
		(SELECT attname::text FROM pg_attribute WHERE attrelid = 'pause'::regclass AND attname IN ('ord', 'send_order'))`
	var newest pgtype.Timestamptz
	var orderColumn string
	if err := tx.QueryRow(ctx, inspect).Scan(&newest, &orderColumn); err != nil {
		return err
	}
	p := transfer.RestorePause("notifier restore", "restored from a backup", timeOrZero(newest))
	_, err := tx.Exec(ctx, `INSERT INTO pause (id, type, channel, account, tenant, `+orderColumn+`, cause, why, placed_by, since)
		VALUES ($1, '', '', '', '', $2, $3, $4, $5, clock_timestamp())`, d.pauseID, string(p.Order), string(p.Cause), p.Why, p.By)
	return err
}

// runScript has pg_restore turn the ledger's entries into SQL, and runs that in c's transaction. With its own connection,
// pg_restore would commit a ledger without the pause.
func (d *Dump) runScript(ctx context.Context, c *pgconn.PgConn) error {
	cmd := exec.CommandContext(ctx, "pg_restore", "--no-owner", "--no-acl", "--no-tablespaces", "--use-list=/dev/stdin", "--file=-", "--", d.file)
	cmd.Stdin = strings.NewReader(strings.Join(d.entries, "\n") + "\n")
	script, w := io.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		w.CloseWithError(runProgram(cmd, w))
	}()
	err := runSQL(ctx, c, bufio.NewReaderSize(script, 64<<10))
	script.Close()
	<-ended
	return err
}

// runSQL runs the output of pg_restore.
func runSQL(ctx context.Context, c *pgconn.PgConn, script *bufio.Reader) error {
	var statements strings.Builder
	for {
		line, err := script.ReadString('\n')
		isCopy := strings.HasPrefix(line, "COPY ") && strings.HasSuffix(line, " FROM stdin;\n")
		if err != nil && err != io.EOF {
			return err
		}
		// Newer versions of pg_restore write commands for psql, and a setting that older servers lack.
		if !isCopy && !strings.HasPrefix(line, `\`) && !strings.HasPrefix(line, "SET transaction_timeout ") {
			statements.WriteString(line)
		}
		if !isCopy && err == nil {
			continue
		}
		if err := c.Exec(ctx, statements.String()).Close(); err != nil || !isCopy {
			return err
		}
		statements.Reset()
		if _, err := c.CopyFrom(ctx, &copyData{script: script}, line); err != nil {
			return err
		}
	}
}

// copyData reads the rows that follow a COPY statement.
type copyData struct {
	script *bufio.Reader
	// unread is the rest of the current part of a row, and inRow is true if another part follows it.
	unread       []byte
	inRow, ended bool
}

func (d *copyData) Read(p []byte) (n int, err error) {
	for n < len(p) && !d.ended {
		if len(d.unread) == 0 {
			d.unread, err = d.script.ReadSlice('\n')
			d.ended = !d.inRow && bytes.Equal(d.unread, []byte("\\.\n"))
			d.inRow = errors.Is(err, bufio.ErrBufferFull)
			switch {
			case d.ended:
				continue
			case err == io.EOF:
				return n, io.ErrUnexpectedEOF
			case err != nil && !d.inRow:
				return n, err
			}
		}
		copied := copy(p[n:], d.unread)
		d.unread = d.unread[copied:]
		n += copied
	}
	if d.ended {
		return n, io.EOF
	}
	return n, nil
}
