package relay

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// writeDeadLetters writes the due dead letters in the background, so that an unavailable
// topic cannot block valid records. It returns the error of a write that has finished.
func (s *kafkaSource) writeDeadLetters() error {
	if s.deadLetterWrite != nil {
		return s.awaitDeadLetters(time.Millisecond)
	}
	var due []*kafkaRecord
	now := time.Now()
	for _, r := range s.waiting {
		if r.deadReason != "" && !r.done.Load() && !r.due.After(now) && len(due) < batchSize {
			due, r.due = append(due, r), now.Add(deadLetterRetry)
		}
	}
	if len(due) == 0 {
		return nil
	}
	result, client := make(chan error, 1), s.client.Load()
	s.deadLetterWrite = result
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), deadLetterTimeout)
		defer cancel()
		var first error
		// Write each dead letter separately, because an oversized one would fail a shared request.
		for _, r := range due {
			if err := s.writeDeadLetter(ctx, client, r); err != nil {
				first = cmp.Or(first, deadLetterError(&r.record, s.deadTopic, err))
			} else {
				r.done.Store(true)
			}
		}
		if first != nil {
			client.PurgeTopicsFromProducing(s.deadTopic) // the client never adopts a recreated topic by itself
		}
		result <- first
	}()
	// Wait briefly, so that the dead letters' offsets can usually be committed with the current batch.
	return s.awaitDeadLetters(idleWait)
}

func (s *kafkaSource) awaitDeadLetters(wait time.Duration) error {
	select {
	case err := <-s.deadLetterWrite:
		s.deadLetterWrite = nil
		return err
	case <-time.After(wait):
		return nil
	}
}

func (s *kafkaSource) writeDeadLetter(ctx context.Context, client *kgo.Client, r *kafkaRecord) error {
	headers := []kgo.RecordHeader{{Key: errorHeader, Value: []byte(r.deadReason)}, {Key: originHeader, Value: []byte(r.origin)}}
	if r.readErr == nil {
		err := client.ProduceSync(ctx, &kgo.Record{Topic: s.deadTopic, Key: r.key, Value: r.body, Headers: slices.Concat(r.headers, headers)}).FirstErr()
		if !errors.Is(err, kerr.MessageTooLarge) && !errors.Is(err, kerr.RecordListTooLarge) {
			return err
		}
	}
	headers = append(headers, kgo.RecordHeader{Key: omittedHeader, Value: []byte("true")})
	return client.ProduceSync(ctx, &kgo.Record{Topic: s.deadTopic, Headers: headers}).FirstErr()
}
