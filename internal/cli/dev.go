package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/tools/dev"
)

// devRun is one run of the dev command.
type devRun struct {
	p    *process
	from projectFlags
	env  dev.Config
	// outbox is the URL of the outbox to relay, or "".
	outbox string
	// command is nil if the server runs until it is interrupted.
	command *exec.Cmd
}

// dev runs a project against simulated providers, until ctx is done or the command after -- exits.
func (c command) dev(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	d := &devRun{p: p}
	d.from.define(f, false)
	f.IntVar(&d.env.Port, "port", 8080, "the loopback `port` of the API, the dashboard and the inbox; 0 picks a free one")
	data := defineNonEmpty(f, "data", "keep the ledger in this `DIR` instead of a temporary one")
	outbox := defineNonEmpty(f, "outbox", "also relay the outbox of the Postgres database at this `URL`, which must be on loopback")
	var program []string
	if i := slices.Index(args, "--"); i >= 0 {
		args, program = args[:i], args[i+1:]
	}
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	d.env.Dir = *data
	d.outbox = *outbox
	if d.env.Port < 0 || d.env.Port > math.MaxUint16 {
		return usageErrorf("dev: invalid -port %d: must be between 0 and 65535", d.env.Port)
	}
	if program == nil {
		return d.run(ctx)
	}
	if len(program) == 0 {
		return usageErrorf("dev: -- must be followed by a command, such as: notifier dev -port 0 -- npm test")
	}
	if d.command = newWrappedCommand(ctx, p, program); d.command.Err != nil {
		return fmt.Errorf("dev: %w", d.command.Err)
	}
	return d.run(ctx)
}

func (d *devRun) run(ctx context.Context) (err error) {
	defer d.p.tuneHeap(ctx, 0)()
	log := d.p.bufferOutput(func(w io.Writer) *slog.Logger {
		return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	d.env.Log = log
	if d.command == nil {
		arrivals := newMessagePrinter(d.p.stdout, false)
		d.env.Arrived = arrivals.add
		go arrivals.print(ctx)
	}
	env, err := dev.Start(d.env)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("dev: %w: stop the other process, or choose another -port", err)
	}
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	defer func() { err = errors.Join(err, env.Close()) }()

	d.from.Simulation = &env.Simulation
	d.from.Required = true
	pr, err := config.Load(d.from.Sources, d.p.getenv)
	if err != nil {
		return err
	}
	if err := pr.Unusable(); err != nil {
		return err
	}
	logProblems(ctx, log, pr)
	if d.outbox == "" {
		return d.serve(ctx, env, pr, nil)
	}
	source, err := relay.OpenLocalOutbox(ctx, d.outbox, log)
	if errors.Is(err, relay.ErrSourceURL) {
		return usageErrorf("dev: -outbox: %v", err)
	}
	if err != nil {
		return fmt.Errorf("dev: -outbox: %w", err)
	}
	defer source.Close()
	api, _, err := newRelayClient(sdk.Config{URL: env.URL(), APIKey: d.p.getenv(envKey.name)}, nil, d.p.getenv)
	if err != nil {
		return usageErrorf("dev: %v", err)
	}
	return d.serve(ctx, env, pr, relay.New(source, api, relay.Config{MaxAge: relay.DefaultMaxAge, KeepLifetimes: true}, log))
}

// serve runs the server and, once it is ready, its clients. outbox may be nil. The server outlives ctx until the clients
// have stopped.
func (d *devRun) serve(ctx context.Context, env *dev.Environment, pr *config.Project, outbox *relay.Relay) (err error) {
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	r := newReloader(pr, d.p.getenv, d.env.Log)
	wrap := func(server http.Handler) http.Handler { return env.WithInbox(serving, r.reloadBefore(serving, server)) }
	r.service, err = service.Open(ctx, pr, service.Options{Log: d.env.Log, Version: d.p.buildInfo().Version, Dev: &service.Dev{Listener: env.Listener, Wrap: wrap}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.service.Close()) }()

	ready, ended := make(chan struct{}), make(chan error, 1)
	clients, stopClients := context.WithCancel(ctx)
	defer stopClients()
	go func() {
		ended <- r.serve(serving, nil, func() { close(ready) })
		stopClients()
	}()
	select {
	case <-ready:
		err = d.runClients(clients, env.URL(), outbox)
	case <-clients.Done():
		if d.command != nil {
			err = errors.New("dev: stopped before the command ran")
		}
	}
	stop()
	return errors.Join(err, <-ended)
}

// runClients runs the relay until the command exits or, without a command, until ctx is done.
func (d *devRun) runClients(ctx context.Context, url string, outbox *relay.Relay) error {
	var relaying sync.WaitGroup
	defer relaying.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if outbox != nil {
		relaying.Go(func() { outbox.Run(ctx) })
	}
	if d.command == nil {
		fmt.Fprintf(d.p.stdout, "listening on %s\n", url)
		fmt.Fprintf(d.p.stdout, "every message goes to the simulated inbox: %s%s\n", url, dev.InboxPath)
		<-ctx.Done()
		return nil
	}
	d.command.Env = append(d.command.Environ(), envServer.name+"="+url)
	return runWrappedCommand(d.command)
}

// wrappedCommandGrace is how long an interrupted command may take to exit before it is killed.
const wrappedCommandGrace = 10 * time.Second

// newWrappedCommand prepares a program that shares the process's terminal, and gets SIGTERM when ctx is done.
func newWrappedCommand(ctx context.Context, p *process, program []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	cmd.Stdin = p.stdin
	cmd.Stdout = unwrapOutput(p.stdout)
	cmd.Stderr = p.stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = wrappedCommandGrace
	return cmd
}

// commandFailedError reports that the command of "notifier dev" failed. The exit code is the command's.
type commandFailedError struct{ code int }

func (e *commandFailedError) Error() string {
	return fmt.Sprintf("dev: the command exited with code %d", e.code)
}

func runWrappedCommand(cmd *exec.Cmd) error {
	err := cmd.Run()
	switch {
	case cmd.ProcessState == nil:
		return fmt.Errorf("dev: %w", err)
	case cmd.ProcessState.Success():
		return nil
	}
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return &commandFailedError{128 + int(status.Signal())} // as a shell reports it
	}
	return &commandFailedError{cmd.ProcessState.ExitCode()}
}
