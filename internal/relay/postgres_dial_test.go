package relay

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestSkipDeadAddresses(t *testing.T) {
	const unlimited = time.Hour
	for _, tc := range []struct {
		name, url, envTimeout string
		// hangsAtLogin is true if the TCP handshake succeeds.
		hangsAtLogin bool
		want         time.Duration
	}{
		{name: "one host", url: "a/db?sslmode=prefer", want: unlimited},
		{name: "one host, slow login", url: "a/db?sslmode=prefer", hangsAtLogin: true, want: unlimited},
		{name: "two hosts", url: "a,b/db?sslmode=disable", want: 2 * handshakeTimeout},
		{name: "two ports", url: "a:1,a:2/db?sslmode=disable", want: 2 * handshakeTimeout},
		{name: "two hosts, slow login", url: "a,b/db?sslmode=disable", hangsAtLogin: true, want: 2 * openTimeout},
		{name: "two addresses", url: "both/db?sslmode=disable", want: 2 * handshakeTimeout},
		{name: "two addresses, slow login", url: "both/db?sslmode=disable", hangsAtLogin: true, want: unlimited},
		{name: "connect_timeout", url: "a,b/db?sslmode=disable&connect_timeout=7", want: 14 * time.Second},
		{name: "PGCONNECT_TIMEOUT", url: "a,b/db?sslmode=disable", envTimeout: "7", want: 14 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv("PGCONNECT_TIMEOUT", tc.envTimeout)
			cfg, err := pgconn.ParseConfig("postgres://relay@" + tc.url)
			check(t, err)
			addresses := map[string][]string{"a": {"127.0.0.1"}, "b": {"127.0.0.2"}, "both": {"127.0.0.1", "127.0.0.2"}}
			cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) { return addresses[host], nil }
			cfg.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
				if tc.hangsAtLogin {
					conn, _ := net.Pipe()
					return conn, nil
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}
			skipDeadAddresses(cfg)
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), unlimited)
				defer cancel()
				began := time.Now()
				_, err := pgconn.ConnectConfig(ctx, cfg)
				if got := time.Since(began); got != tc.want {
					t.Errorf("got %v after %s, want a failure after %s", err, got, tc.want)
				}
			})
		})
	}
}

func TestAwaitFirstConnection(t *testing.T) {
	t.Parallel()
	const attemptTime = 3 * time.Second
	const allAttempts = (openTimeout/attemptTime + 2) * attemptTime // the last one begins after openTimeout
	for name, tc := range map[string]struct {
		err  error
		want time.Duration
	}{
		"refused connection":              {errors.New("connection refused"), attemptTime},
		"skipped host":                    {errHandshakeTimeout, allAttempts},
		"skipped host and closed standby": {errors.Join(errHandshakeTimeout, &pgconn.PgError{Code: "57P03"}), allAttempts},
		"skipped host and wrong password": {errors.Join(errHandshakeTimeout, &pgconn.PgError{Code: "28P01"}), attemptTime},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg, err := pgxpool.ParseConfig("postgres://relay@a,b/db")
				check(t, err)
				cfg.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
					<-time.After(attemptTime)
					return tc.err
				}
				pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
				check(t, err)
				defer pool.Close()
				ctx, cancel := context.WithTimeout(t.Context(), hostListOpenTimeout)
				defer cancel()
				began := time.Now()
				err = awaitFirstConnection(ctx, pool)
				if got := time.Since(began); got != tc.want || !errors.Is(err, tc.err) {
					t.Errorf("got %v after %s, want %v after %s", err, got, tc.err, tc.want)
				}
			})
		})
	}
}

func TestAwaitFirstConnection_TimeoutKeepsTheCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, err := pgxpool.ParseConfig("postgres://relay@a,b/db")
		check(t, err)
		cfg.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
			<-time.After(2 * openTimeout)
			return errHandshakeTimeout
		}
		pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
		check(t, err)
		defer pool.Close()
		ctx, cancel := context.WithTimeout(t.Context(), hostListOpenTimeout)
		defer cancel()
		if err := awaitFirstConnection(ctx, pool); !errors.Is(err, errHandshakeTimeout) {
			t.Errorf("got %v, want the first attempt's error", err)
		}
	})
}

func TestDeadHost_FirstPostgresHostIsFrozen(t *testing.T) {
	testkit.RequireThorough(t)
	t.Parallel()
	db := relaytest.NewPostgres(t)
	frozen := servertest.NewProxy(t, servertest.SharedPostgres(t).Addr())
	frozen.Blackhole(true)
	wantForwarded(t, db, strings.Replace(db.URL(), "@", "@"+frozen.Addr()+",", 1))
}

// wantForwarded publishes a record, and waits until a new relay has read it from url and forwarded it.
func wantForwarded(t *testing.T, source relaytest.Source, url string) {
	t.Helper()
	source.Publish(bodyWithKey("a"))
	s := newStubServer(t)
	s.startRelay(url)
	s.awaitAccepted("a")
}

// Without these settings, the rows of a relay that vanishes while it reads them stay locked.
func TestPostgres_ServerKeepalives(t *testing.T) {
	t.Parallel()
	source, err := Open(t.Context(), relaytest.NewPostgres(t).URL(), discardLogger())
	check(t, err)
	defer source.Close()
	const changedSQL = `SELECT string_agg(name, ' ' ORDER BY name) FROM pg_settings WHERE name LIKE 'tcp%' AND source = 'session'`
	var got string
	check(t, source.(*postgresSource).pool.QueryRow(t.Context(), changedSQL).Scan(&got))
	if want := "tcp_keepalives_idle tcp_keepalives_interval tcp_user_timeout"; got != want {
		t.Errorf("the session changed %q, want %q", got, want)
	}
}

func TestPostgres_ServerKeepalivesAreDenied(t *testing.T) {
	t.Parallel()
	db := relaytest.NewPostgres(t)
	role := db.CreateRole()
	role.Exec(`REVOKE ALL ON pg_settings FROM PUBLIC; REVOKE ALL ON FUNCTION set_config FROM PUBLIC`)
	wantForwarded(t, db, role.URL)
}
