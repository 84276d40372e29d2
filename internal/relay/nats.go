package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// natsSource reads a JetStream stream through a durable pull consumer.
type natsSource struct {
	js           jetstream.JetStream
	consumer     jetstream.Consumer
	stream, name string
	deadSubject  string
}

func (s *natsSource) process(ctx context.Context, forward forwardFunc) error {
	messages, err := s.fetch()
	if len(messages) == 0 {
		return err
	}
	records := make([]record, len(messages))
	for i, m := range messages {
		meta, err := m.Metadata()
		if err != nil {
			return fmt.Errorf("read message metadata: %w", err)
		}
		records[i] = record{origin: fmt.Sprintf("%s/%d", meta.Stream, meta.Sequence.Stream), body: m.Data(), created: meta.Timestamp}
		for name := range m.Headers() {
			if strings.EqualFold(name, keyHeader) {
				// max makes the choice repeatable if the header has several spellings.
				records[i].headerKey = max(records[i].headerKey, m.Headers().Get(name))
			}
		}
	}
	verdicts := forward(records)
	// Crash here: NATS redelivers the messages after the consumer's ack wait.
	for i, v := range verdicts {
		err = cmp.Or(err, s.apply(ctx, messages[i], &records[i], v))
	}
	return cmp.Or(err, s.js.Conn().FlushWithContext(ctx))
}

// fetch waits for one message, then adds those that are ready. One request for a full
// batch would delay the first message until the request expires.
func (s *natsSource) fetch() (messages []jetstream.Msg, err error) {
	if !s.js.Conn().IsConnected() {
		return nil, errors.New("not connected to NATS")
	}
	collect := func(batch jetstream.MessageBatch, err error) error {
		if err != nil {
			return err
		}
		for m := range batch.Messages() {
			messages = append(messages, m)
		}
		return batch.Error()
	}
	limit := min(batchSize, cmp.Or(s.consumer.CachedInfo().Config.MaxRequestBatch, batchSize))
	if err = collect(s.consumer.Fetch(1, jetstream.FetchMaxWait(idleWait))); err == nil && len(messages) > 0 && limit > 1 {
		err = collect(s.consumer.FetchNoWait(limit - 1))
	}
	if err != nil {
		err = fmt.Errorf("fetch from consumer %s: %w", s.name, err)
	}
	return messages, err
}

func (s *natsSource) apply(ctx context.Context, m jetstream.Msg, r *record, v verdict) error {
	if v.state == dead {
		if err := s.deadLetter(ctx, m, r, v.reason); err != nil {
			return errors.Join(fmt.Errorf("dead-letter %s to %s: %w", r.origin, s.deadSubject, err), m.NakWithDelay(deadLetterRetry))
		}
	} else if v.state != accepted {
		return m.NakWithDelay(v.delay)
	}
	return m.Ack()
}

// natsMessageTooLarge is JetStream's error code for a message over the stream's limit.
const natsMessageTooLarge jetstream.ErrorCode = 10054

func (s *natsSource) deadLetter(ctx context.Context, m jetstream.Msg, r *record, reason string) error {
	publish := func(header nats.Header, body []byte) error {
		header.Set(errorHeader, reason)
		header.Set(originHeader, r.origin)
		// The ID lets JetStream discard a second copy after a crash.
		id := jetstream.WithMsgID(fmt.Sprintf("%s/%d", r.origin, r.created.UnixNano()))
		_, err := s.js.PublishMsg(ctx, &nats.Msg{Subject: s.deadSubject, Header: header, Data: body}, id, jetstream.WithRetryAttempts(0))
		return err
	}
	header := nats.Header{}
	for name, values := range m.Headers() {
		// Directives such as Nats-Expected-Stream apply only to the original stream.
		if !strings.HasPrefix(name, "Nats-") {
			header[name] = values
		}
	}
	err := publish(header, m.Data())
	if e, ok := errors.AsType[*jetstream.APIError](err); ok && e.ErrorCode == natsMessageTooLarge || errors.Is(err, nats.ErrMaxPayload) {
		return publish(nats.Header{omittedHeader: {"true"}}, nil)
	}
	return err
}

func (s *natsSource) lag(ctx context.Context) (int64, error) {
	// s.consumer.Info would overwrite the cached settings that fetch reads.
	c, err := s.js.Consumer(ctx, s.stream, s.name)
	if err != nil {
		return 0, err
	}
	info := c.CachedInfo()
	return int64(info.NumPending) + int64(info.NumAckPending), nil
}

func (s *natsSource) Close() { s.js.Conn().Close() }
