package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/postgresurl"
)

// ErrNotOwner reports that a role lacks the owner's access to the ledger.
var ErrNotOwner = errors.New("the role does not own the ledger")

// Backup writes the ledger at url to w, in pg_dump's custom format. It omits the database's other tables.
func Backup(ctx context.Context, url string, w io.Writer) error {
	source, err := inspectForBackup(ctx, url)
	if err != nil {
		return err
	}
	major, err := requireProgram(ctx, "pg_dump", source.major)
	if err != nil {
		return err
	}
	address, password, err := postgresurl.ForLibpq(url)
	if err != nil {
		return err
	}
	if address.Query.Get("sslmode") == "verify-full" && !address.Query.Has("sslrootcert") && major >= 16 {
		address.Query.Set("sslrootcert", "system") // as for the nodes
	}
	// Selecting the ledger's tables would omit its functions, and a partition that a node creates meanwhile. Selecting the
	// schema public would add a CREATE SCHEMA, on which a plain pg_restore fails. Selecting an extension, here one that
	// is built in, omits the others and everything outside schemas.
	args := []string{"--format=custom", "--no-password", "--extension=plpgsql", "--dbname=" + address.String()}
	for _, name := range source.otherSchemas {
		args = append(args, "--exclude-schema="+pgx.Identifier{name}.Sanitize())
	}
	for _, name := range source.others {
		args = append(args, "--exclude-table="+pgx.Identifier{source.schema, name}.Sanitize())
	}
	cmd := exec.CommandContext(ctx, "pg_dump", args...)
	cmd.Env = append(cmd.Environ(), "PGPASSWORD="+password, "PGCONNECT_TIMEOUT=10")
	return runProgram(cmd, w)
}

type backupSource struct {
	schema string
	major  int
	// others lists the schema's tables, views and sequences that are not the ledger's.
	others       []string
	otherSchemas []string
}

func inspectForBackup(ctx context.Context, url string) (s backupSource, err error) {
	const inspect = `SELECT n.nspname, current_setting('server_version_num')::int / 10000,
			pg_has_role(c.relowner, 'USAGE') OR pg_has_role('pg_read_all_data', 'USAGE'),
			array(SELECT relname::text FROM pg_class WHERE relnamespace = n.oid AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S')),
			array(SELECT nspname::text FROM pg_namespace WHERE oid <> n.oid AND nspname !~ '^pg_')
		FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = to_regclass('attempt_end')`
	c, err := connectForMigration(ctx, url)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, c.Close(context.WithoutCancel(ctx))) }()
	var mayRead bool
	var relations []string
	switch err := c.QueryRow(ctx, inspect).Scan(&s.schema, &s.major, &mayRead, &relations, &s.otherSchemas); {
	case errors.Is(err, pgx.ErrNoRows):
		return s, errors.New("the database has no ledger")
	case err != nil:
		return s, err
	case !mayRead:
		return s, ErrNotOwner
	}
	objects := listLedgerObjects()
	for _, name := range relations {
		if !objects.has(name) {
			s.others = append(s.others, name)
		}
	}
	return s, checkSchemaIsNotNewer(ctx, c) // its new tables would be omitted
}

// VerifyDump reads a whole dump, and fails unless Restore would accept it.
func VerifyDump(ctx context.Context, file string) error {
	if _, err := readDumpContents(ctx, file); err != nil {
		return err
	}
	return runProgram(exec.CommandContext(ctx, "pg_restore", "--file=-", "--", file), io.Discard)
}

func readDumpContents(ctx context.Context, file string) (dumpContents, error) {
	if _, err := requireProgram(ctx, "pg_restore", oldestVersion/10000); err != nil {
		return dumpContents{}, err
	}
	var list strings.Builder
	if err := runProgram(exec.CommandContext(ctx, "pg_restore", "--list", "--", file), &list); err != nil {
		return dumpContents{}, fmt.Errorf("%w; it must be a complete dump from \"notifier backup\" or \"pg_dump -Fc\", "+
			"and pg_restore must be as new as that pg_dump (package postgresql-client)", err)
	}
	return parseDumpList(list.String())
}
