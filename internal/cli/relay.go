package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/relay"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/text/phrase"
)

var (
	envRelaySource = envVar{"NOTIFIER_RELAY_SOURCE", "the source's URL, unless -source is set; use it to keep a password out of the process list"}
	envRegionKey   = envVar{"NOTIFIER_API_KEY_REGION", "the API key for a -region, such as NOTIFIER_API_KEY_EU_WEST for eu-west (default: NOTIFIER_API_KEY)"}
)

// relay forwards records from an outbox table or a broker until it is interrupted.
func (c command) relay(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	server := serverFlag(f)
	from := f.String("source", "", "the `URL` to read from: postgres://HOST/DATABASE, nats://HOST/STREAM, kafka://HOST/TOPIC, or file:PATH for a file with the URL (default: $NOTIFIER_RELAY_SOURCE)")
	maxAge := f.Duration("max-age", relay.DefaultMaxAge, "never forward a record later than this `duration` after its creation or send_at; if you set it, the message also expires then; must be shorter than each type's dedupe_window")
	listen := f.String("listen", "", "serve /metrics, /healthz and /statusz on this `address`, such as 127.0.0.1:9090")
	schema := f.Bool("schema", false, "print the SQL that creates the Postgres outbox table, and exit")
	replay := defineNonEmpty(f, "replay", "after a restore, return the Postgres outbox's rows that were accepted since this `time` to the state pending, and exit")
	var regions []string
	defineRepeatable(f, "region", "a home region as `name=URL`; may be repeated", func(s string) error {
		regions = append(regions, s)
		return nil
	})
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	if *schema {
		_, err := io.WriteString(p.stdout, outbox.Schema)
		return err
	}
	sourceURL := strings.TrimSpace(cmp.Or(*from, p.getenv(envRelaySource.name)))
	if sourceURL == "" {
		return usageErrorf("relay: -source is missing: set it or NOTIFIER_RELAY_SOURCE to a postgres://, nats:// or kafka:// URL")
	}
	if *replay != "" {
		return replayOutbox(ctx, p, sourceURL, *replay)
	}
	if *maxAge <= 0 {
		return usageErrorf("relay: -max-age must be positive, such as 24h")
	}
	cl, err := newClient(*server, p)
	if err != nil {
		return err
	}
	api, regionNames, err := newRelayClient(cl.config(), regions, p.getenv)
	if err != nil {
		return usageErrorf("relay: %v", err)
	}

	log := p.bufferOutput(func(w io.Writer) *slog.Logger { return slog.New(slog.NewJSONHandler(w, nil)) })
	source, err := relay.Open(ctx, sourceURL, log)
	if errors.Is(err, relay.ErrSourceURL) {
		return usageErrorf("relay: %v", err)
	}
	if err != nil {
		return err
	}
	defer source.Close()
	cfg := relay.Config{MaxAge: *maxAge, KeepLifetimes: !wasSet(f, "max-age"), Regions: regionNames, Version: p.buildInfo().Version}
	r := relay.New(source, api, cfg, log)
	if *listen != "" {
		listener, err := net.Listen("tcp", *listen)
		if err != nil {
			return fmt.Errorf("relay: -listen: %w", err)
		}
		metrics := &http.Server{Handler: r.Handler(), ReadTimeout: 15 * time.Second}
		defer metrics.Close()
		go func() { _ = metrics.Serve(listener) }() // returns after Close
		fmt.Fprintf(p.stdout, "listening on http://%s\n", listener.Addr())
	}
	log.Info("relay started", "version", cfg.Version, "server", config.Place(cl.base), "max_age", maxAge.String())
	r.Run(ctx)
	log.Info("relay stopped")
	return nil
}

// replayOutbox implements -replay.
func replayOutbox(ctx context.Context, p *process, sourceURL, since string) error {
	from, err := parseTimeOrDate(since, time.Now(), past)
	if err != nil {
		return usageErrorf("relay: invalid -replay %q: %v", since, err)
	}
	source, err := relay.Open(ctx, sourceURL, slog.New(slog.NewTextHandler(p.stderr, nil)))
	var rows int64
	if err == nil {
		defer source.Close()
		rows, err = relay.Replay(ctx, source, from)
	}
	switch {
	case errors.Is(err, relay.ErrSourceURL):
		return usageErrorf("relay: %v", err)
	case err != nil:
		return fmt.Errorf("%w; it is safe to run the command again", err)
	}
	fmt.Fprintf(p.stdout, "returned %s to pending\n", phrase.Count(int(rows), "row"))
	return nil
}

// newRelayClient returns a client that uses the -region flags and leaves retries to the relay, and the regions' names.
func newRelayClient(cfg sdk.Config, regions []string, getenv func(string) string) (c *sdk.Client, names []string, err error) {
	cfg.Retry = func(error, time.Duration) bool { return false }
	cfg.Regions = map[string]sdk.Region{}
	// A region would inherit cfg.APIKey, but the project's api.key is only for the project's own server.
	hasLocalKey := cfg.APIKey != "" && getenv(envKey.name) == ""
	for _, region := range regions {
		name, url, ok := strings.Cut(region, "=")
		if _, repeated := cfg.Regions[name]; !ok || repeated {
			return nil, nil, errors.New("-region must be name=URL, once per name, such as eu=https://eu.example.com")
		}
		variable := envKey.name + "_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		if hasLocalKey && getenv(variable) == "" {
			return nil, nil, fmt.Errorf("-region %s needs an API key: set %s or %s", name, variable, envKey.name)
		}
		cfg.Regions[name] = sdk.Region{URL: url, APIKey: getenv(variable)}
		names = append(names, name)
	}
	c, err = sdk.New(cfg)
	return c, names, err
}
