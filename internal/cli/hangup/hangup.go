// Package hangup handles SIGHUP, which has two meanings: the terminal was closed, or an
// operator wants a server to reload its files.
package hangup

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// ErrTerminalClosed is the cause with which Watch cancels its context.
var ErrTerminalClosed = errors.New("the controlling terminal was closed")

// recheckDelay is how long after SIGHUP the terminal is checked again. An exiting shell
// signals its jobs before it releases the terminal.
const recheckDelay = 2 * time.Second

// NotifyContext returns a context that SIGHUP cancels, unless the process runs under nohup.
// Further signals are ignored, because the shell and the kernel each send one.
func NotifyContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}

// Watch returns a context that SIGHUP cancels if the process has lost its terminal. Any other SIGHUP is sent on the
// reloads channel, which buffers one signal. Under nohup, or without a terminal as under systemd, every SIGHUP is a
// reload.
func Watch(ctx context.Context) (_ context.Context, reloads <-chan struct{}, stop func()) {
	hadTerminal := !signal.Ignored(syscall.SIGHUP) && probeTerminal() == nil
	ctx, cancel := context.WithCancelCause(ctx)
	signals, requests := make(chan os.Signal, 1), make(chan struct{}, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go func() {
		var recheck <-chan time.Time
		for {
			select {
			case <-signals:
				if hadTerminal && isTerminalClosed() {
					cancel(ErrTerminalClosed)
					return
				}
				select {
				case requests <- struct{}{}:
				default:
				}
				recheck = time.After(recheckDelay)
			case <-recheck:
				if hadTerminal && isTerminalClosed() {
					cancel(ErrTerminalClosed)
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, requests, func() {
		signal.Stop(signals)
		cancel(nil)
	}
}

// probeTerminal returns an error if the process cannot open its controlling terminal.
func probeTerminal() error {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return err
	}
	return tty.Close()
}

// isTerminalClosed reports whether the terminal has hung up. Errors such as too many open files
// do not count.
func isTerminalClosed() bool {
	err := probeTerminal()
	return errors.Is(err, syscall.ENXIO) || errors.Is(err, syscall.EIO)
}
