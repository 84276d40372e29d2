package relay

// Kafka's client silently resumes at the first remaining record if its position was deleted. This file compares the
// position with the start of the log. The committed offset would not do, because it stays behind the records that wait
// in memory. Compaction leaves gaps within the log, which are not counted.

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// noOffset is the position of a partition for which the group has never committed one.
	noOffset = -1
	// listStartsTimeout limits how long one unavailable broker delays the partitions of the others.
	listStartsTimeout = time.Second
)

// adoptPartitions records where the group stopped reading each newly assigned partition. It changes no offset.
func (s *kafkaSource) adoptPartitions(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, offset := range offsets[s.topic] {
		at := offset.EpochOffset()
		at.Offset = max(at.Offset, noOffset)
		if s.partitions[id] == nil {
			s.partitions[id] = &kafkaPartition{next: at, committed: at.Offset}
		}
	}
	return offsets, nil
}

// skipToLogStart counts and skips a partition's unread offsets before start. The next commit includes the skip, so a
// restart does not count them again, and a partition that has never had a record gets a position. The caller holds s.mu.
func (s *kafkaSource) skipToLogStart(id int32, start int64) {
	p := s.partitions[id]
	if p == nil || start <= p.next.Offset {
		return
	}
	if p.next.Offset != noOffset {
		s.deleted += start - p.next.Offset
	}
	p.next = kgo.EpochOffset{Epoch: -1, Offset: start}
}

// checkIdlePartitions covers the partitions that have no record left, for which no fetch reports the start of the log.
func (s *kafkaSource) checkIdlePartitions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, listStartsTimeout)
	defer cancel()
	client := s.client.Load()
	starts, _ := kadm.NewClient(client).ListStartOffsets(ctx, s.topic) // the next check covers the missing partitions
	if client.BufferedFetchRecords() > 0 {
		return // those records are not lost, even if the broker has deleted them
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, start := range starts[s.topic] {
		if start.Err == nil {
			s.skipToLogStart(id, start.Offset)
		}
	}
}

func (s *kafkaSource) takeDeleted() int64 {
	n := s.deleted
	s.deleted = 0
	return n
}
