package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/notifier/notifier/internal/text/keyfile"
)

func openNATS(ctx context.Context, u *sourceURL, log *slog.Logger) (Source, error) {
	if err := checkBrokerURL(u.URL, "STREAM", "consumer", "subject", "creds_file", "nkey_file"); err != nil {
		return nil, err
	}
	s := &natsSource{
		log:         log,
		stream:      u.Path,
		subject:     u.Query.Get("subject"),
		name:        cmp.Or(u.Query.Get("consumer"), clientName),
		deadSubject: cmp.Or(u.Query.Get("dead_letter"), "dead."+u.Path),
	}
	if strings.ContainsAny(s.deadSubject, "*> ") {
		return nil, invalidURL("the stream and dead_letter must not contain wildcards or spaces")
	}
	options, err := natsOptions(u, log)
	if err != nil {
		return nil, err
	}
	servers := strings.Join(u.Hosts, ",")
	conn, err := nats.Connect(servers, options...)
	if err != nil {
		return nil, fmt.Errorf("connect to NATS at %s: %w", servers, err)
	}
	if s.js, err = jetstream.New(conn); err == nil {
		err = s.bindConsumer(ctx)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("open stream %s: %w", s.stream, err)
	}
	s.watchDeletions(ctx)
	return s, nil
}

func natsOptions(u *sourceURL, log *slog.Logger) ([]nats.Option, error) {
	options := []nats.Option{
		nats.Name(clientName),
		// Reconnect forever, and fail requests in the meantime instead of buffering them.
		nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort(), nats.ReconnectBufSize(-1),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { log.Error("source failed", "error", err) }),
	}
	tlsConfig, err := brokerTLS(u.Query)
	if err != nil {
		return nil, err
	}
	if tlsConfig != nil {
		options = append(options, nats.Secure(tlsConfig))
	}
	if _, ok := u.User.Password(); ok {
		options = append(options, nats.UserInfoHandler(u.rereadLogin))
	} else if u.User != nil {
		options = append(options, nats.TokenHandler(func() string { return u.reread().User.Username() }))
	}
	if file := u.Query.Get("creds_file"); file != "" {
		if _, err := keyfile.Read(file); err != nil { // the client's own error would quote the value
			return nil, fmt.Errorf("creds_file: %w", err)
		}
		options = append(options, nats.UserCredentials(file))
	}
	if file := u.Query.Get("nkey_file"); file != "" {
		nkey, err := nats.NkeyOptionFromSeed(file)
		if err != nil {
			return nil, fmt.Errorf("nkey_file: %w", keyfile.OmitPath(err))
		}
		options = append(options, nkey)
	}
	return options, nil
}

// bindConsumer checks the dead-letter stream and finds or creates the durable consumer. It
// never modifies an existing consumer.
func (s *natsSource) bindConsumer(ctx context.Context) error {
	c, err := s.js.Consumer(ctx, s.stream, s.name)
	missing := errors.Is(err, jetstream.ErrConsumerNotFound)
	if err != nil && !missing {
		return err
	}
	switch stream, err := s.js.StreamNameBySubject(ctx, s.deadSubject); {
	case errors.Is(err, jetstream.ErrStreamNotFound), stream == s.stream:
		return fmt.Errorf("the dead-letter subject %s needs a separate stream: create one, or set dead_letter", s.deadSubject)
	case err != nil:
		return fmt.Errorf("find the stream for %s: %w", s.deadSubject, err)
	}
	if missing {
		c, err = s.js.CreateConsumer(ctx, s.stream, jetstream.ConsumerConfig{
			Durable: s.name, FilterSubject: s.subject, AckPolicy: jetstream.AckExplicitPolicy, AckWait: batchTimeout, MaxAckPending: maxWaiting,
		})
		if err != nil {
			return err
		}
	}
	return s.useConsumer(c.CachedInfo())
}

// useConsumer validates a consumer's settings and applies them to later fetches.
func (s *natsSource) useConsumer(info *jetstream.ConsumerInfo) error {
	switch cfg := info.Config; {
	case cfg.AckPolicy != jetstream.AckExplicitPolicy, cfg.MaxDeliver > 0, cfg.HeadersOnly:
		return fmt.Errorf("consumer %s could lose messages: it needs explicit acknowledgements, unlimited deliveries and message bodies", s.name)
	case s.subject != "" && s.subject != cfg.FilterSubject:
		return fmt.Errorf("consumer %s has the filter %q, not %q: edit it, or set another consumer", s.name, cfg.FilterSubject, s.subject)
	}
	s.consumer, s.verifiedAt = info, time.Now()
	return nil
}
