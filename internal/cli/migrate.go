package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
)

// migrate applies pending ledger migrations. Concurrent runs are safe: one applies
// them and the others find the schema up to date.
func (c command) migrate(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	var from projectFlags
	from.define(f, false)
	finish := f.Bool("finish", false, "after upgrading all nodes, lock out earlier releases and enable new features (irreversible)")
	force := f.Bool("force", false, "with -finish, proceed although connections of an earlier release remain")
	events := f.Bool("events", false, "also install the triggers that the event feed requires; -events=false removes them")
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	if *force && !*finish {
		return usageErrorf("-force requires -finish")
	}
	if *finish && wasSet(f, "events") {
		return usageErrorf("-events cannot be combined with -finish: run them separately")
	}
	cfg, problems, err := config.Read(from.File, wasSet(f, "config"), p.getenv)
	if err != nil {
		return err
	}
	for _, problem := range problems {
		if !problem.Warning {
			return fmt.Errorf("%s", problem)
		}
	}
	if cfg.LedgerFile != "" {
		fmt.Fprintln(p.stdout, "nothing to do: serve migrates a SQLite ledger automatically")
		return nil
	}
	if *finish {
		return finishUpgrade(ctx, p, cfg, *force)
	}
	done := p.showProgress(time.Now(), "migrate: applying migrations, or waiting for another process to apply them")
	applied, err := service.Migrate(ctx, cfg)
	done()
	for _, name := range applied {
		fmt.Fprintf(p.stdout, "applied %s\n", name)
	}
	if err != nil {
		return err
	}
	if existed := len(applied) > 0 && !strings.HasPrefix(applied[0], "schema/0001"); existed {
		fmt.Fprintln(p.stderr, `after upgrading all nodes, run "notifier migrate -finish" to enable the new features`)
	}
	if wasSet(f, "events") {
		return setEventTriggers(ctx, p, cfg, *events)
	}
	if len(applied) == 0 {
		fmt.Fprintln(p.stdout, "nothing to do: the schema is up to date")
	}
	return nil
}

func setEventTriggers(ctx context.Context, p *process, cfg *config.Settings, enable bool) error {
	done := p.showProgress(time.Now(), "migrate: waiting for a lock to change the event triggers")
	err := service.CaptureEvents(ctx, cfg, enable)
	done()
	switch {
	case err != nil:
		return err
	case enable:
		fmt.Fprintln(p.stdout, "event triggers installed: events are recorded for tenants that set tenants.NAME.events")
	default:
		fmt.Fprintln(p.stdout, "event triggers removed: events are no longer recorded")
	}
	return nil
}

func finishUpgrade(ctx context.Context, p *process, cfg *config.Settings, force bool) error {
	done := p.showProgress(time.Now(), "migrate: waiting for a lock on the queue")
	already, err := service.FinishUpgrade(ctx, cfg, force)
	done()
	switch {
	case err != nil:
		return err
	case already:
		fmt.Fprintln(p.stdout, "nothing to do: the upgrade is already finished")
	default:
		fmt.Fprintln(p.stdout, "upgrade finished: earlier releases can no longer use this ledger")
	}
	return nil
}
