package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// SIGHUP says two things. A terminal that closes says it to what was started there, and
// that ends in order. People say it to a service to have it read its files anew.

// untilHangup ends a context at SIGHUP. The shell says it and then the kernel, so a
// second SIGHUP is no second wish: it changes nothing for as long as the command takes
// to end. A process that nohup started ignores the signal, and goes on doing so.
func untilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}

// errTerminalGone is the cause with which untilTerminalGone ends a context.
var errTerminalGone = errors.New("the controlling terminal was closed")

// hangupGrace is how long after SIGHUP the terminal is looked for once more: a shell that
// is left says it to its jobs first, and then lets go of the terminal.
const hangupGrace = 2 * time.Second

// untilTerminalGone ends a context at SIGHUP if the terminal that the process was started
// from is gone. At any other SIGHUP it sends on hangups. Under nohup, and where there was
// no terminal, as under systemd, that is every one. Who does not receive finds one later,
// however many there were.
func untilTerminalGone(ctx context.Context) (_ context.Context, hangups <-chan struct{}, stop func()) {
	depends := !signal.Ignored(syscall.SIGHUP) && askTerminal() == nil
	ctx, end := context.WithCancelCause(ctx)
	signals, others := make(chan os.Signal, 1), make(chan struct{}, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go func() {
		var again <-chan time.Time
		for {
			select {
			case <-signals:
				if depends && terminalGone() {
					end(errTerminalGone)
					return
				}
				select {
				case others <- struct{}{}:
				default:
				}
				again = time.After(hangupGrace)
			case <-again:
				if depends && terminalGone() {
					end(errTerminalGone)
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, others, func() {
		signal.Stop(signals)
		end(nil)
	}
}

// askTerminal opens the process's controlling terminal. There is none if it fails.
func askTerminal() error {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return err
	}
	return tty.Close()
}

// terminalGone reports whether a terminal that was there has hung up. Another error, such
// as too many open files, does not say so.
func terminalGone() bool {
	err := askTerminal()
	return errors.Is(err, syscall.ENXIO) || errors.Is(err, syscall.EIO)
}
