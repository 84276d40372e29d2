package relay

// A NATS consumer silently skips the messages that the stream has deleted. Each delivery adds one to the consumer's
// sequence, and at most one to its position in the stream. A position that advances further has therefore skipped
// messages, however many relays share the consumer.

import (
	"context"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// streamInfoTimeout limits the wait of a login that may not read the stream's state, and so gets no reply.
const streamInfoTimeout = 3 * time.Second

// natsPosition is the stream sequence up to which a consumer had read after a number of deliveries.
type natsPosition struct{ stream, deliveries int64 }

func positionOf(info *jetstream.ConsumerInfo) natsPosition {
	return natsPosition{stream: int64(info.Delivered.Stream), deliveries: int64(info.Delivered.Consumer)}
}

// natsDeletions counts the messages that a stream deleted before its consumer delivered them.
type natsDeletions struct {
	// stream is nil if its state is unavailable.
	stream jetstream.Stream
	// consumer is the latest known state of the consumer to which position belongs.
	consumer *jetstream.ConsumerInfo
	position natsPosition
	count    int64
}

// watchDeletions counts the messages that were deleted while no relay ran, and enables the detection of later ones.
func (s *natsSource) watchDeletions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, streamInfoTimeout)
	defer cancel()
	if err := s.deletions.start(ctx, s.js, s.stream, s.name); err != nil {
		s.log.Warn("stream state unavailable; deleted records will not be reported", "stream", s.stream, "error", err)
	}
}

func (d *natsDeletions) start(ctx context.Context, js jetstream.JetStream, streamName, consumerName string) error {
	stream, err := js.Stream(ctx, streamName)
	if err != nil {
		return err
	}
	// Read the position last, because another relay may be advancing it.
	consumer, err := stream.Consumer(ctx, consumerName)
	if err != nil {
		return err
	}
	d.stream = stream
	d.consumer = consumer.CachedInfo()
	d.position = positionOf(d.consumer)
	if unread := d.lastDeleted() - d.position.stream; unread > 0 && d.readsWholeStream() {
		d.count += unread
		d.position.stream += unread
	}
	return nil
}

// readsWholeStream reports whether the consumer's filter passes every message. Otherwise a deleted message may have had
// another subject, and NATS keeps no record of that.
func (d *natsDeletions) readsWholeStream() bool {
	consumer, stream := &d.consumer.Config, &d.stream.CachedInfo().Config
	filters := consumer.FilterSubjects
	if consumer.FilterSubject != "" {
		filters = []string{consumer.FilterSubject}
	}
	isFilteredOut := func(subject string) bool { return !slices.Contains(filters, subject) }
	return len(filters) == 0 || len(stream.Subjects) > 0 && len(stream.Sources) == 0 && !slices.ContainsFunc(stream.Subjects, isFilteredOut)
}

// lastDeleted returns the sequence before the stream's first message.
func (d *natsDeletions) lastDeleted() int64 { return int64(d.stream.CachedInfo().State.FirstSeq) - 1 }

// observeConsumer takes the state of an idle consumer.
func (d *natsDeletions) observeConsumer(ctx context.Context, info *jetstream.ConsumerInfo) {
	if d.stream == nil {
		return
	}
	if !info.Created.Equal(d.consumer.Created) {
		d.position = positionOf(info)
	}
	d.consumer = info
	d.advanceTo(ctx, positionOf(info))
}

// observeBatch takes the messages of one batch, in the order of their delivery.
func (d *natsDeletions) observeBatch(ctx context.Context, messages []*nats.Msg) {
	var last natsPosition
	var redeliveries int64
	for _, m := range messages {
		meta, err := m.Metadata()
		if err != nil {
			continue
		}
		last.deliveries = int64(meta.Sequence.Consumer)
		if meta.NumDelivered > 1 {
			redeliveries++
		} else {
			last.stream = int64(meta.Sequence.Stream)
		}
	}
	d.position.deliveries += redeliveries // they do not advance the position in the stream
	if last.stream > 0 {
		d.advanceTo(ctx, last)
	}
}

func (d *natsDeletions) advanceTo(ctx context.Context, next natsPosition) {
	from := d.position
	d.position = next
	if next.deliveries < from.deliveries { // the consumer was recreated or restored
		return
	}
	d.position.stream = max(next.stream, from.stream)
	skipped := (next.stream - from.stream) - (next.deliveries - from.deliveries)
	if skipped <= 0 || d.stream == nil || !d.readsWholeStream() {
		return
	}
	// Retention deletes from the start. A gap after the first message was deleted or replaced on purpose.
	ctx, cancel := context.WithTimeout(ctx, streamInfoTimeout)
	defer cancel()
	if _, err := d.stream.Info(ctx); err == nil {
		skipped = min(skipped, d.lastDeleted()-from.stream)
	}
	if skipped > 0 && d.readsWholeStream() { // the stream may have gained a subject
		d.count += skipped
	}
}

func (s *natsSource) takeDeleted() int64 {
	n := s.deletions.count
	s.deletions.count = 0
	return n
}
