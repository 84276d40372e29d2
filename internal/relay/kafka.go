package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaSource reads a topic as a member of a consumer group. Kafka cannot redeliver a
// single record, so pending records wait in memory while later ones proceed. A
// partition's committed offset never passes its first waiting record.
type kafkaSource struct {
	client                  *kgo.Client
	topic, group, deadTopic string

	mu         sync.Mutex // excludes rebalance callbacks
	partitions map[int32]*kafkaPartition
	waiting    []*kafkaRecord // in order of arrival
}

// kafkaPartition is the progress of an assigned partition.
type kafkaPartition struct {
	next      int64 // the offset after the last record read
	committed int64
}

// kafkaRecord is a record that has not been accepted or dead-lettered yet.
type kafkaRecord struct {
	record
	partition int32
	offset    int64
	key       []byte
	headers   []kgo.RecordHeader
	size      int
	due       time.Time
	done      bool
}

// newKafkaRecord copies r, which would otherwise keep a whole fetch response in memory.
func newKafkaRecord(r *kgo.Record) *kafkaRecord {
	k := &kafkaRecord{
		record:    record{origin: fmt.Sprintf("%s/%d/%d", r.Topic, r.Partition, r.Offset), body: slices.Clone(r.Value), created: r.Timestamp},
		partition: r.Partition, offset: r.Offset, key: slices.Clone(r.Key), size: len(r.Key) + len(r.Value), due: time.Now(),
	}
	for _, h := range r.Headers {
		if strings.EqualFold(h.Key, keyHeader) {
			k.headerKey = string(h.Value)
		}
		k.headers = append(k.headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: slices.Clone(h.Value)})
		k.size += len(h.Key) + len(h.Value)
	}
	return k
}

func (s *kafkaSource) process(ctx context.Context, forward forwardFunc) error {
	defer s.client.AllowRebalance()
	fetched, pollErr := s.poll(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range fetched {
		if s.partitions[r.Partition] == nil {
			s.partitions[r.Partition] = &kafkaPartition{committed: r.Offset}
		}
		s.partitions[r.Partition].next = r.Offset + 1
		if !r.Attrs.IsControl() {
			s.waiting = append(s.waiting, newKafkaRecord(r))
		}
	}
	deadErr := s.forwardDue(ctx, forward)
	// Crash here: the partition's next owner replays from the last committed offset.
	return errors.Join(pollErr, deadErr, s.commit(ctx))
}

// poll reads new records, unless waiting records are due or have reached their limit.
func (s *kafkaSource) poll(ctx context.Context) ([]*kgo.Record, error) {
	s.mu.Lock()
	due, count, size := len(s.due()), len(s.waiting), 0
	for _, r := range s.waiting {
		size += r.size
	}
	s.mu.Unlock()
	if due == batchSize {
		return nil, nil
	}
	if count >= maxWaiting || size >= maxWaitingBytes {
		sleep(ctx, idleWait)
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, idleWait)
	defer cancel()
	fetches := s.client.PollRecords(ctx, batchSize-due)
	for _, e := range fetches.Errors() {
		if !errors.Is(e.Err, context.DeadlineExceeded) {
			return fetches.Records(), fmt.Errorf("fetch from %s: %w", s.topic, e.Err)
		}
	}
	return fetches.Records(), nil
}

// due returns the next batch of waiting records, longest overdue first.
func (s *kafkaSource) due() (due []*kafkaRecord) {
	now := time.Now()
	for _, r := range s.waiting {
		if !r.due.After(now) {
			due = append(due, r)
		}
	}
	slices.SortStableFunc(due, func(a, b *kafkaRecord) int { return a.due.Compare(b.due) })
	return due[:min(len(due), batchSize)]
}

func (s *kafkaSource) forwardDue(ctx context.Context, forward forwardFunc) (err error) {
	due := s.due()
	if len(due) == 0 {
		return nil
	}
	records := make([]record, len(due))
	for i, r := range due {
		records[i] = r.record
	}
	for i, v := range forward(records) {
		r := due[i]
		r.done = v.state == accepted
		if v.state == dead && err == nil {
			err = s.deadLetter(ctx, r, v.reason)
			r.done = err == nil
		}
		r.due = time.Now().Add(cmp.Or(v.delay, deadLetterRetry))
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(r *kafkaRecord) bool { return r.done })
	return err
}

func (s *kafkaSource) deadLetter(ctx context.Context, r *kafkaRecord, reason string) error {
	headers := []kgo.RecordHeader{{Key: errorHeader, Value: []byte(reason)}, {Key: originHeader, Value: []byte(r.origin)}}
	err := s.client.ProduceSync(ctx, &kgo.Record{Topic: s.deadTopic, Key: r.key, Value: r.body, Headers: slices.Concat(r.headers, headers)}).FirstErr()
	if errors.Is(err, kerr.MessageTooLarge) {
		headers = append(headers, kgo.RecordHeader{Key: omittedHeader, Value: []byte("true")})
		err = s.client.ProduceSync(ctx, &kgo.Record{Topic: s.deadTopic, Headers: headers}).FirstErr()
	}
	if err != nil {
		return fmt.Errorf("dead-letter %s to %s: %w", r.origin, s.deadTopic, err)
	}
	return nil
}

// commit advances each partition to its first waiting record. The next call retries a
// failed commit.
func (s *kafkaSource) commit(ctx context.Context) error {
	offsets := make(map[int32]int64, len(s.partitions))
	for id, p := range s.partitions {
		offsets[id] = p.next
	}
	for _, r := range s.waiting {
		offsets[r.partition] = min(offsets[r.partition], r.offset)
	}
	var finished []*kgo.Record // CommitRecords commits the offset after each record
	for id, offset := range offsets {
		if offset != s.partitions[id].committed {
			finished = append(finished, &kgo.Record{Topic: s.topic, Partition: id, Offset: offset - 1, LeaderEpoch: -1})
		}
	}
	if len(finished) == 0 {
		return nil
	}
	if err := s.client.CommitRecords(ctx, finished...); err != nil {
		return fmt.Errorf("commit offsets: %w", err)
	}
	for id, offset := range offsets {
		s.partitions[id].committed = offset
	}
	return nil
}

// release forgets partitions that this relay no longer owns.
func (s *kafkaSource) release(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range lost[s.topic] {
		delete(s.partitions, id)
	}
	s.waiting = slices.DeleteFunc(s.waiting, func(r *kafkaRecord) bool { return s.partitions[r.partition] == nil })
}

func (s *kafkaSource) lag(ctx context.Context) (n int64, err error) {
	admin := kadm.NewClient(s.client)
	commits, err := admin.FetchOffsets(ctx, s.group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		err = nil
	}
	starts, startErr := admin.ListStartOffsets(ctx, s.topic)
	ends, endErr := admin.ListEndOffsets(ctx, s.topic)
	if err := cmp.Or(err, startErr, endErr, commits.Error(), starts.Error(), ends.Error()); err != nil {
		return 0, err
	}
	for id, end := range ends[s.topic] {
		n += max(0, end.Offset-max(commits[s.topic][id].At, starts[s.topic][id].Offset))
	}
	return n, nil
}

func (s *kafkaSource) Close() { s.client.CloseAllowingRebalance() }
