package servertest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

const superuser = "postgres"

// Postgres is a private server with production durability: fsync, full_page_writes and
// synchronous_commit are on. The postmaster is a direct child, so it is reaped when killed. A
// zombie would make the next postmaster think that the server is still running.
type Postgres struct {
	tb        testing.TB
	port      *port
	data      string
	owner     *syscall.Credential
	proc      *process
	databases *atomic.Int64 // counts the databases created
	shared    bool
}

// NewPostgres starts a server for a test. Settings such as "wal_level=logical" override the defaults.
func NewPostgres(tb testing.TB, settings ...string) *Postgres {
	tb.Helper()
	Program(tb, "postgres")
	p, err := StartPostgres(settings...)
	if err != nil {
		tb.Fatal(err)
	}
	p.tb = tb
	tb.Cleanup(func() { _ = p.Stop() })
	return p
}

// StartPostgres is like NewPostgres, for use outside tests.
func StartPostgres(settings ...string) (*Postgres, error) {
	var p *Postgres
	err := onFreePort(func(port *port) error {
		var err error
		p, err = preparePostgres(port, settings)
		if err != nil {
			return err
		}
		if err := p.proc.start(); err != nil {
			_ = os.RemoveAll(p.proc.dir)
			return err
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// preparePostgres creates a server's directory and command line.
func preparePostgres(port *port, settings []string) (*Postgres, error) {
	binary, err := findProgram("postgres")
	if err != nil {
		return nil, err
	}
	owner, err := postgresUser()
	if err != nil {
		return nil, err
	}
	dir, err := newServerDir("postgres")
	if err != nil {
		return nil, err
	}
	data, err := newDataDir(dir, owner)
	if err != nil {
		return nil, err
	}
	args := []string{"-D", data}
	for _, setting := range append([]string{
		"port=" + strconv.Itoa(port.number), "listen_addresses=127.0.0.1", "unix_socket_directories=",
		"fsync=on", "synchronous_commit=on", "full_page_writes=on", "max_connections=200",
		"timezone=UTC", "log_timezone=UTC", "log_destination=stderr", "logging_collector=off",
		"dynamic_shared_memory_type=mmap", // in the data directory, because POSIX shared memory outlives a killed server
	}, settings...) {
		args = append(args, "-c", setting)
	}
	p := &Postgres{port: port, data: data, owner: owner, databases: new(atomic.Int64)}
	p.proc = &process{name: "postgres", binary: binary, dir: dir, args: args, user: owner, ready: p.checkReady}
	return p, nil
}

// checkReady verifies that the server accepts statements and is not another server on the same port. It then
// arranges for the release of its shared memory.
func (p *Postgres) checkReady(ctx context.Context, _ int) error {
	return p.withAdminConn(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		var data string
		if err := conn.QueryRow(ctx, "SHOW data_directory").Scan(&data); err != nil {
			return err
		}
		if data != p.data {
			return errAddressInUse
		}
		return p.releaseMemoryOnExit()
	})
}

// withAdminConn calls do with a connection to the maintenance database.
func (p *Postgres) withAdminConn(ctx context.Context, do func(context.Context, *pgx.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, serverTimeout/2)
	defer cancel()
	conn, err := pgx.Connect(ctx, p.URL())
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return do(ctx, conn)
}

// Addr returns the server's host and port.
func (p *Postgres) Addr() string { return p.port.addr() }

// URL returns the superuser's URL for the maintenance database.
func (p *Postgres) URL() string { return p.databaseURL(superuser) }

func (p *Postgres) databaseURL(database string) string {
	return fmt.Sprintf("postgres://%s@%s/%s?sslmode=disable", superuser, p.Addr(), database)
}

// Pid returns the postmaster's process ID, or 0 if it is not running.
func (p *Postgres) Pid() int { return p.proc.pid() }

// Database creates an empty database and returns its URL. On a shared server, the database is
// dropped when the test ends, even if clients are still connected.
func (p *Postgres) Database(tb testing.TB) string {
	tb.Helper()
	url, name, err := p.createDatabase("template0")
	if err != nil {
		tb.Fatal(err)
	}
	if p.shared {
		tb.Cleanup(func() { _ = p.execSQL("DROP DATABASE IF EXISTS " + name + " WITH (FORCE)") })
	}
	return url
}

// CreateDatabase is like Database, for use outside tests.
func (p *Postgres) CreateDatabase() (string, error) {
	url, _, err := p.createDatabase("template0")
	return url, err
}

// CopyDatabase copies a database of this server, which must have no connections, and returns the
// copy's URL. The copy is never dropped.
func (p *Postgres) CopyDatabase(url string) (string, error) {
	from, err := pgx.ParseConfig(url)
	if err != nil {
		return "", err
	}
	url, _, err = p.createDatabase(pgx.Identifier{from.Database}.Sanitize())
	return url, err
}

// createDatabase creates a copy of the template database. The wal_log strategy avoids a checkpoint.
func (p *Postgres) createDatabase(template string) (url, name string, err error) {
	name = "test_" + strconv.FormatInt(p.databases.Add(1), 10)
	if err := p.execSQL("CREATE DATABASE " + name + " TEMPLATE " + template + " STRATEGY wal_log"); err != nil {
		return "", "", fmt.Errorf("create a database: %w", err)
	}
	return p.databaseURL(name), name, nil
}

func (p *Postgres) execSQL(sql string) error {
	return p.withAdminConn(context.Background(), func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, sql)
		return err
	})
}

// Kill sends SIGKILL to the postmaster and its children, and waits for them to exit. This resembles
// a power failure, except that the page cache survives.
func (p *Postgres) Kill() error { return reportError(p.tb, p.proc.stop(syscall.SIGKILL)) }

// Immediate performs an immediate shutdown, which aborts all connections and leaves recovery to the
// next start.
func (p *Postgres) Immediate() error { return reportError(p.tb, p.proc.stop(syscall.SIGQUIT)) }

// Pause freezes all of the server's processes until Resume. The kernel still accepts connections,
// but they get no response.
func (p *Postgres) Pause() error { return reportError(p.tb, p.proc.pause()) }

// Resume continues a paused server.
func (p *Postgres) Resume() error { return reportError(p.tb, p.proc.resume()) }

// Restart kills the server if it is running, starts it with the same port and data, and waits for
// recovery to finish.
func (p *Postgres) Restart() error {
	if err := p.proc.stop(syscall.SIGKILL); err != nil {
		return reportError(p.tb, err)
	}
	return reportError(p.tb, p.startAfterCrash())
}

// startAfterCrash removes the stale postmaster.pid, whose process ID may have been reused, and
// starts the server.
func (p *Postgres) startAfterCrash() error {
	if err := os.RemoveAll(filepath.Join(p.data, "postmaster.pid")); err != nil {
		return err
	}
	return p.proc.start()
}

// Stop shuts the server down and removes its data.
func (p *Postgres) Stop() error {
	// Try an immediate shutdown first, so that the server itself releases its semaphores.
	if p.proc.resume() == nil {
		_ = p.proc.stop(syscall.SIGQUIT)
	}
	if err := p.proc.stop(syscall.SIGKILL); err != nil {
		return err
	}
	p.port.release()
	return removeAll(p.proc.dir)
}

// removeAll retries os.RemoveAll, because an exiting process may still be writing to the directory.
func removeAll(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), serverTimeout)
	defer cancel()
	return poll(ctx, 5*time.Millisecond, func(context.Context) error { return os.RemoveAll(dir) })
}

// Log returns the server's output since its last start.
func (p *Postgres) Log() (string, error) {
	b, err := os.ReadFile(p.proc.outputPath())
	return string(b), reportError(p.tb, err)
}
