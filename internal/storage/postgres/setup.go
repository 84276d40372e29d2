package postgres

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/internal/storage/deadclient"
	"github.com/notifier/notifier/internal/storage/postgresurl"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// databaseName leaves room for the suffixes of the roles' names, and needs no quotes within them.
var databaseName = lazyregexp.New(`^[a-z][a-z0-9_]{0,55}$`)

// CheckDatabaseName validates Setup.Database.
func CheckDatabaseName(name string) error {
	if !databaseName.MatchString(name) || strings.HasPrefix(name+"_", "pg_") {
		return errors.New("must be 1 to 56 characters from a-z, 0-9 and _, starting with a letter and not with pg_")
	}
	return nil
}

// startedBySetup is the comment on a database that Setup has not completed yet.
const startedBySetup = "Being created by notifier setup-postgres"

// ErrOtherNodeURL reports that Setup.NodeURL is not the login that Setup would create.
var ErrOtherNodeURL = errors.New("it is not a working URL of this database's nodes")

// Setup creates a database with a ledger, and the roles DATABASE_owner, DATABASE_node and DATABASE_reader.
type Setup struct {
	// AdminURL is that of a role that may create roles and databases.
	AdminURL string
	Database string
	// NodeURL is the nodes' URL from an earlier run, or "". If it is set, no password changes.
	NodeURL string
	// From is the dump to restore, or nil for an empty ledger.
	From *Dump
	// Deliver receives the URLs with new passwords, once they work. Unless it succeeds, the next run creates others.
	Deliver  func(ownerURL, nodeURL string) error
	Progress func(step string)

	admin *pgx.Conn
	// loginSuffix follows a role's name in a URL. Some managed services use it to find the server.
	loginSuffix string
}

// Run reports whether it has changed anything. It can be interrupted and repeated: comments mark the roles as its own,
// and the database as started or complete.
func (s *Setup) Run(ctx context.Context) (changed bool, err error) {
	if s.admin, err = connectWithoutSettings(ctx, s.AdminURL, "notifier setup"); err != nil {
		return false, err
	}
	defer s.admin.Close(context.WithoutCancel(ctx))
	deadclient.FreeLocks(ctx, s.admin)
	if _, err := s.admin.Exec(ctx, `SET statement_timeout = 0; SELECT pg_advisory_lock(hashtextextended('notifier setup', 0))`); err != nil {
		return false, err
	}
	found, err := s.inspect(ctx)
	if err != nil {
		return false, err
	}
	if err := s.check(ctx, found); err != nil || found.isComplete {
		return false, err
	}

	ownerURL, nodeURL, err := s.createRoles(ctx, found)
	if err != nil {
		return false, fmt.Errorf("create the roles: %w", err)
	}
	if err := s.createDatabase(ctx, found); err != nil {
		return false, fmt.Errorf("create the database: %w", err)
	}
	if err := s.createLedger(ctx, ownerURL); err != nil {
		return false, err
	}
	if err := CheckConnection(ctx, nodeURL); err != nil {
		return false, err
	}
	if s.NodeURL == "" {
		if err := s.Deliver(ownerURL, nodeURL); err != nil {
			return false, err
		}
	}
	_, err = s.admin.Exec(ctx, `COMMENT ON DATABASE `+s.quotedDatabase()+` IS '`+createdBySetup+`'`)
	return true, err
}

func (s *Setup) role(job string) string { return s.Database + "_" + job }
func (s *Setup) quotedDatabase() string { return pgx.Identifier{s.Database}.Sanitize() }

// setupState is what a server already has.
type setupState struct {
	mayCreate            bool
	ownRoles, otherRoles []string
	databaseOwner        string // empty without the database
	isComplete           bool
	ownersOtherDatabase  string
	adminRole            string
	// hasOtherLedger is true if the database belongs to the owner's role, but has a ledger that Setup did not create.
	hasOtherLedger bool
}

func (s *Setup) inspect(ctx context.Context) (found setupState, err error) {
	const inspect = `WITH roles AS (SELECT rolname::text, shobj_description(oid, 'pg_authid') IS NOT DISTINCT FROM $1 AS own FROM pg_roles WHERE rolname IN ($3, $4, $5))
		SELECT (SELECT rolsuper OR rolcreaterole AND rolcreatedb FROM pg_roles WHERE rolname = current_user),
			array(SELECT rolname FROM roles WHERE own), array(SELECT rolname FROM roles WHERE NOT own ORDER BY 1),
			coalesce((SELECT pg_get_userbyid(datdba)::text FROM pg_database WHERE datname = $2), ''),
			coalesce((SELECT shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = $2), ''),
			coalesce((SELECT min(datname::text) FROM pg_database WHERE datname <> $2 AND datdba = to_regrole($3)), ''), session_user::text`
	var comment string
	err = s.admin.QueryRow(ctx, inspect, createdBySetup, s.Database, s.role("owner"), s.role("node"), s.role("reader")).
		Scan(&found.mayCreate, &found.ownRoles, &found.otherRoles, &found.databaseOwner, &comment, &found.ownersOtherDatabase, &found.adminRole)
	if suffix, ok := strings.CutPrefix(s.admin.Config().User, found.adminRole); ok {
		s.loginSuffix = suffix
	}
	found.isComplete = comment == createdBySetup
	// A run that was killed before it commented on the database has left it empty.
	isUnmarked := found.databaseOwner == s.role("owner") && !found.isComplete && comment != startedBySetup
	if err == nil && isUnmarked && len(found.otherRoles) == 0 {
		found.hasOtherLedger, err = s.hasLedger(ctx)
	}
	return found, err
}

// hasLedger reports whether any schema of the existing database has a ledger.
func (s *Setup) hasLedger(ctx context.Context) (found bool, err error) {
	c, err := s.connectToDatabase(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close(context.WithoutCancel(ctx))
	err = c.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_class WHERE relname = 'attempt_end')`).Scan(&found)
	return found, err
}

// connectToDatabase connects to the new database as the administrator.
func (s *Setup) connectToDatabase(ctx context.Context) (*pgx.Conn, error) {
	address, err := s.adminURLInDatabase("")
	if err != nil {
		return nil, err
	}
	return connectWithoutSettings(ctx, address, "notifier setup")
}

// check fails if the setup would touch anything that is not its own, or a password that may be in use.
func (s *Setup) check(ctx context.Context, found setupState) error {
	const otherName = "choose another name with -database"
	switch {
	case found.databaseOwner != "" && found.databaseOwner != s.role("owner"), found.hasOtherLedger:
		return fmt.Errorf("the database %s exists, and setup-postgres did not create it: %s", s.Database, otherName)
	case len(found.otherRoles) > 0:
		return fmt.Errorf("the role %s exists, and setup-postgres did not create it: %s", found.otherRoles[0], otherName)
	case found.isComplete && s.From != nil:
		return fmt.Errorf("the database %s already has a ledger, so nothing was restored: rename that database, or %s", s.Database, otherName)
	case found.isComplete && s.NodeURL == "":
		return fmt.Errorf("the database %s is already set up: copy ledger-url from one of its nodes, or %s", s.Database, otherName)
	case found.ownersOtherDatabase != "" && s.NodeURL == "":
		return fmt.Errorf("the database %s uses the role %s: run the command beside its ledger-url, or %s", found.ownersOtherDatabase, s.role("node"), otherName)
	case !found.mayCreate && !found.isComplete:
		return fmt.Errorf("the role %s needs CREATEROLE and CREATEDB: use the URL of a superuser, or of a managed service's administrator", found.adminRole)
	case s.NodeURL == "":
		return nil
	}
	cfg, err := parseURL(s.NodeURL)
	if err != nil || cfg.ConnConfig.Database != s.Database {
		return ErrOtherNodeURL
	}
	// After a rotation of the password, the nodes log in as a member of their role.
	const isMember = `SELECT EXISTS (SELECT FROM pg_roles WHERE rolname || $1 = $2 AND NOT rolsuper AND pg_has_role(oid, to_regrole($3), 'USAGE'))`
	var isNode bool
	if err := s.admin.QueryRow(ctx, isMember, s.loginSuffix, cfg.ConnConfig.User, s.role("node")).Scan(&isNode); err != nil || !isNode {
		return cmp.Or(err, ErrOtherNodeURL)
	}
	// Test the password on this server. Postgres verifies it before it looks for the database.
	here, err := postgresurl.WithLogin(s.AdminURL, url.UserPassword(cfg.ConnConfig.User, cfg.ConnConfig.Password), s.Database)
	if err != nil {
		return err
	}
	const noSuchDatabase = "3D000"
	if err := CheckConnection(ctx, here.String()); err != nil && sqlState(err) != noSuchDatabase {
		return fmt.Errorf("%w (%w)", ErrOtherNodeURL, err)
	}
	return nil
}

// createRoles creates the missing roles and, unless s.NodeURL is set, new passwords. It returns URLs that act as the owner
// and as a node.
func (s *Setup) createRoles(ctx context.Context, found setupState) (ownerURL, nodeURL string, err error) {
	var statements []string
	for job, login := range map[string]string{"owner": "LOGIN", "node": "LOGIN", "reader": "NOLOGIN"} {
		if role := s.role(job); !slices.Contains(found.ownRoles, role) {
			statements = append(statements, "CREATE ROLE "+role+" "+login, "COMMENT ON ROLE "+role+" IS '"+createdBySetup+"'")
		}
	}
	statements = append(statements, "GRANT "+s.role("owner")+" TO "+pgx.Identifier{found.adminRole}.Sanitize())
	// Nodes set these on every connection, but a pooler may drop them.
	for _, name := range []string{"statement_timeout", "lock_timeout", "idle_in_transaction_session_timeout", "synchronous_commit"} {
		statements = append(statements, fmt.Sprintf("ALTER ROLE %s SET %s = '%s'", s.role("node"), name, hotSettings[name]))
	}
	if s.NodeURL != "" {
		nodeURL = s.NodeURL
		ownerURL, err = s.adminURLInDatabase("-c role=" + s.role("owner"))
	} else {
		for job, address := range map[string]*string{"owner": &ownerURL, "node": &nodeURL} {
			password := rand.Text()
			u, err := postgresurl.WithLogin(s.AdminURL, url.UserPassword(s.role(job)+s.loginSuffix, password), s.Database)
			if err != nil {
				return "", "", err
			}
			*address = u.String()
			statements = append(statements, "ALTER ROLE "+s.role(job)+" PASSWORD '"+scramVerifier(password)+"'")
		}
	}
	if err == nil {
		_, err = s.admin.Exec(ctx, strings.Join(statements, ";")) // in one transaction
	}
	return ownerURL, nodeURL, err
}

// adminURLInDatabase returns the administrator's URL for the new database.
func (s *Setup) adminURLInDatabase(options string) (string, error) {
	u, password, err := postgresurl.ForLibpq(s.AdminURL)
	if err != nil {
		return "", err
	}
	u.User = url.UserPassword(u.User.Username(), password)
	u.Path = s.Database
	if options != "" {
		u.Query.Set("options", options)
	}
	return u.String(), nil
}

// scramVerifier hashes a password as Postgres stores it (RFC 5802), so that the password never reaches the server's log.
func scramVerifier(password string) string {
	const iterations = 4096
	salt := []byte(rand.Text())
	salted, _ := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size) // the parameters are valid
	derive := func(name string) []byte {
		mac := hmac.New(sha256.New, salted)
		mac.Write([]byte(name))
		return mac.Sum(nil)
	}
	stored := sha256.Sum256(derive("Client Key"))
	encode := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode(salt), encode(stored[:]), encode(derive("Server Key")))
}

func (s *Setup) createDatabase(ctx context.Context, found setupState) error {
	if found.databaseOwner == "" {
		if _, err := s.admin.Exec(ctx, "CREATE DATABASE "+s.quotedDatabase()+" OWNER "+s.role("owner")+" ENCODING 'UTF8' TEMPLATE template0"); err != nil {
			return err
		}
	}
	if _, err := s.admin.Exec(ctx, `COMMENT ON DATABASE `+s.quotedDatabase()+` IS '`+startedBySetup+`'`); err != nil {
		return err
	}
	// On Azure, the schema belongs to the administrators instead of the database's owner.
	c, err := s.connectToDatabase(ctx)
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	_, err = c.Exec(ctx, "GRANT ALL ON SCHEMA public TO "+s.role("owner")+" WITH GRANT OPTION")
	return err
}

func (s *Setup) createLedger(ctx context.Context, ownerURL string) error {
	if s.From != nil {
		_, err := s.From.Restore(ctx, ownerURL, "", s.Progress)
		return err
	}
	s.Progress("creating the tables")
	if _, err := Migrate(ctx, ownerURL); err != nil {
		return err
	}
	_, err := UpdateGrants(ctx, ownerURL)
	return err
}
