package servertest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
)

// PgBouncer is a private connection pooler for a Postgres server.
type PgBouncer struct {
	port   *port
	target string
	proc   *process
}

// NewPgBouncer starts a pooler for a test. The settings are lines of pgbouncer.ini, such as
// "pool_mode = transaction".
func NewPgBouncer(tb testing.TB, server *Postgres, settings ...string) *PgBouncer {
	tb.Helper()
	binary := Program(tb, "pgbouncer")
	var b *PgBouncer
	err := onFreePort(func(p *port) (err error) {
		b, err = startPgBouncer(binary, p, server, settings)
		return err
	})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := reportError(tb, b.proc.stop(syscall.SIGKILL)); err == nil {
			b.port.release()
			_ = os.RemoveAll(b.proc.dir)
		}
	})
	return b
}

func startPgBouncer(binary string, p *port, server *Postgres, settings []string) (*PgBouncer, error) {
	dir, err := newServerDir("pgbouncer")
	if err != nil {
		return nil, err
	}
	host, number, _ := strings.Cut(server.Addr(), ":")
	file := filepath.Join(dir, "pgbouncer.ini")
	usersFile := filepath.Join(dir, "users")
	lines := append([]string{
		"[databases]", fmt.Sprintf("* = host=%s port=%s", host, number),
		"[pgbouncer]", "listen_addr = 127.0.0.1", fmt.Sprintf("listen_port = %d", p.number), "unix_socket_dir =",
		"auth_type = trust", "auth_file = " + usersFile, "max_client_conn = 500",
	}, settings...)
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		return nil, err
	}
	users := "\"postgres\" \"\"\n\"test_node\" \"\"\n\"test_owner\" \"\"\n"
	if err := os.WriteFile(usersFile, []byte(users), 0o644); err != nil {
		return nil, err
	}
	// PgBouncer refuses to run as root, so the Postgres user must be able to read its files under any umask.
	if server.owner != nil {
		for _, name := range []string{dir, file, usersFile} {
			if err := os.Chown(name, int(server.owner.Uid), int(server.owner.Gid)); err != nil {
				return nil, err
			}
		}
	}
	b := &PgBouncer{port: p, target: server.Addr()}
	b.proc = &process{name: "pgbouncer", binary: binary, dir: dir, args: []string{file}, user: server.owner, ready: func(ctx context.Context, _ int) error {
		c, err := pgx.Connect(ctx, b.URL(server.URL()))
		if err != nil {
			return err
		}
		return c.Close(ctx)
	}}
	if err := b.proc.start(); err != nil {
		_ = os.RemoveAll(dir)
		return nil, err
	}
	return b, nil
}

// URL rewrites a URL of the Postgres server to connect through PgBouncer.
func (b *PgBouncer) URL(server string) string {
	return strings.Replace(server, b.target, b.port.addr(), 1)
}
