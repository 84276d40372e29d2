package lab

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/server/service"
	"github.com/notifier/notifier/internal/tools/bench"
	"github.com/notifier/notifier/internal/tools/stage"
)

// TestMain lets the test binary act as the lab's child processes, using the same packages as
// the notifier command.
func TestMain(m *testing.M) {
	if len(os.Args) < 2 || strings.HasPrefix(os.Args[1], "-") {
		os.Exit(m.Run())
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	run := map[string]func(context.Context, []string) error{"simulate": runProviders, stage.ServerCommand: runServer, "bench": runProxy}[os.Args[1]]
	if err := run(ctx, os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func runProviders(ctx context.Context, args []string) error {
	var cfg simulate.Config
	f := flag.NewFlagSet("simulate", flag.ExitOnError)
	for name, into := range map[string]*string{"dir": &cfg.Dir, "apns": &cfg.APNs, "fcm": &cfg.FCM, "smtp": &cfg.SMTP, "http": &cfg.HTTP} {
		f.StringVar(into, name, "", "")
	}
	if err := f.Parse(args); err != nil {
		return err
	}
	s, err := simulate.Start(cfg)
	if err != nil {
		return err
	}
	fmt.Printf("apns %s\nfcm %s\nemail %s\nwebhook %s\nlog there\n", s.APNsURL(), s.FCMURL(), s.SMTPAddr(), s.HTTPURL())
	<-ctx.Done()
	return s.Close()
}

func runServer(ctx context.Context, args []string) error {
	p, err := config.Load(config.Sources{File: args[0], Required: true}, os.Getenv)
	if err == nil {
		err = p.Unusable()
	}
	if err != nil {
		return err
	}
	s, err := service.Open(ctx, p, service.Options{Log: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	if err != nil {
		return err
	}
	return errors.Join(s.Run(ctx, func() { fmt.Println("listening on", s.URL()) }), s.Close())
}

func runProxy(ctx context.Context, args []string) error {
	cfg, _, err := config.Read(args[len(args)-1]+"/"+config.FileName, true, os.Getenv)
	if err != nil {
		return err
	}
	return bench.ServeChain(ctx, os.Stdout, cfg.Channels.APNs["shop"])
}
