package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/notifier/notifier/channels/simulate"
)

// simulate runs the simulated providers until ctx is done.
func (c command) simulate(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	cfg := simulate.Config{}
	f.StringVar(&cfg.Dir, "dir", "", "the `DIR` for keys, certificates and the log; missing files are created")
	f.StringVar(&cfg.APNs, "apns", simulate.DefaultAPNs, "the listen `address` for APNs")
	f.StringVar(&cfg.FCM, "fcm", simulate.DefaultFCM, "the listen `address` for FCM, its token endpoint and Expo")
	f.StringVar(&cfg.SMTP, "smtp", simulate.DefaultSMTP, "the listen `address` for SMTP")
	f.StringVar(&cfg.HTTP, "http", simulate.DefaultHTTP, "the listen `address` for web push, SMS, webhooks and the control API")
	f.DurationVar(&cfg.KeyWindow, "key-window", 0, "deduplicate webhooks and emails by idempotency key for this `duration`")
	faults := f.String("faults", "", "a JSON `FILE` of faults to inject")
	show := f.Bool("show", false, "also print the content of each message")
	quiet := f.Bool("quiet", false, "do not print received messages")
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	if cfg.Dir == "" {
		return usageErrorf(`simulate: -dir is missing: set it to the directory created by "notifier init -simulated"`)
	}
	if cfg.KeyWindow < 0 {
		return usageErrorf("simulate: -key-window %s is negative; use a duration such as 24h", cfg.KeyWindow)
	}
	list, err := readFaults(*faults)
	if err != nil {
		return err
	}
	arrivals := newMessagePrinter(p.stdout, *show)
	if !*quiet {
		cfg.Arrived = arrivals.add
	}
	s, err := simulate.Start(cfg)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("simulate: %w: stop the other process, or choose another address with -apns, -fcm, -smtp or -http", err)
	case err != nil:
		return fmt.Errorf("simulate: %w", err)
	}
	s.SetFaults(list)
	fmt.Fprintf(p.stdout, "apns     %s\nfcm      %s\nwebpush  %s\nemail    %s\nsms      %s\nwebhook  %s\nexpo     %s\ninbox    %s/_simulate/\nlog      %s\n",
		s.APNsURL(), s.FCMURL(), s.HTTPURL(), s.SMTPAddr(), s.HTTPURL(), s.HTTPURL(), s.FCMURL(), s.HTTPURL(), filepath.Join(cfg.Dir, simulate.LogName))
	arrivals.print(ctx)
	return s.Close()
}

func readFaults(file string) ([]simulate.Fault, error) {
	if file == "" {
		return nil, nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("read faults file: %w", err)
	}
	defer f.Close()
	list, err := simulate.ReadFaults(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return list, nil
}
