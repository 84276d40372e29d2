package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// login is a role and its password.
type login struct{ user, password string }

// SetLogin switches to the user and password in url, which must otherwise equal the URL given to Open. It changes
// nothing unless they can use this ledger. Transactions in flight finish with the previous login.
func (l *Ledger) SetLogin(ctx context.Context, url string) error {
	trial, err := newPool(ctx, url, l.pooler, readSettings, 1, connectHooks{})
	if err != nil {
		return err
	}
	// Close waits for connections that are being opened or closed, which must not outlast ctx.
	defer func() { go trial.conns.Close() }()
	next := loginOf(trial)
	// The default database and schema depend on the role.
	var id string
	if err := trial.QueryRow(ctx, `SELECT ledger_id::text FROM meta`).Scan(&id); err != nil {
		return fmt.Errorf("read the ledger's id: %w", err)
	}
	if id != l.id {
		return fmt.Errorf("the new login reaches the ledger %s instead of %s: check the role's search_path", id, l.id)
	}
	// A new password is never worse than the previous one, even if its role lacks a privilege.
	if next.user != l.currentUser() {
		if err := requireNodeGrants(ctx, trial); err != nil {
			return err
		}
	}
	l.login.Store(&next)
	// If the previous role is dropped, its sessions stay open without privileges.
	resetPools(l.hot, l.reads)
	return nil
}

func requireNodeGrants(ctx context.Context, p *pool) error {
	missing, err := readMissingGrants(ctx, p)
	if err != nil || len(missing) == 0 {
		return err
	}
	return fmt.Errorf("the new role lacks privileges, such as %s: run deploy/roles.sql and grant notifier_node to the role", missing[0])
}

// loginOf returns the login that a pool was opened with.
func loginOf(p *pool) login {
	cfg := p.conns.Config().ConnConfig
	return login{cfg.User, cfg.Password}
}

func (l *Ledger) currentUser() string {
	if current := l.login.Load(); current != nil {
		return current.user
	}
	return loginOf(l.hot).user
}

// applyLogin configures a new connection with the login from the last successful SetLogin, if any.
func (l *Ledger) applyLogin(_ context.Context, cfg *pgx.ConnConfig) error {
	if current := l.login.Load(); current != nil {
		cfg.User = current.user
		cfg.Password = current.password
	}
	return nil
}
