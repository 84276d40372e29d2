package relay

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
)

// awaitHealth waits until /healthz, /statusz and the metric report the given health of the source.
func awaitHealth(t *testing.T, r *Relay, healthy bool) {
	t.Helper()
	testkit.Eventually(t, fmt.Sprint("the relay's health is ", healthy), func() bool {
		return (get(r, "/healthz").Code == http.StatusOK) == healthy &&
			(get(r, "/statusz").Code == http.StatusOK) == healthy &&
			strings.Contains(get(r, "/metrics").Body.String(), "notifier_relay_source_up 1") == healthy
	})
}

func TestSources_ReportDeletionAndRecover(t *testing.T) {
	t.Parallel()
	relaytest.Each(t, func(t *testing.T, producer relaytest.Source) {
		s := newStubServer(t)
		r := s.newRelay(producer.URL())
		runRelay(t, r)
		producer.Publish(bodyWithKey("a"), bodyWithKey("b"), bodyWithKey("c"), bodyWithKey("d"))
		s.awaitAccepted("a", "b", "c", "d")
		awaitNoLag(t, r.source)
		awaitHealth(t, r, true)

		recreate := producer.Delete()
		awaitHealth(t, r, false)
		recreate()
		producer.Publish(bodyWithKey("e"), bodyWithKey("f"))
		s.awaitAccepted("e", "f")
		awaitHealth(t, r, true)
		awaitNoLag(t, r.source)
	})
}

func TestKafka_TopicRecreatedBetweenChecks(t *testing.T) {
	t.Parallel()
	k, s := relaytest.NewKafka(t, nil), newStubServer(t)
	k.Publish(bodyWithKey("a"), bodyWithKey("b"), bodyWithKey("c"), bodyWithKey("d"))
	source, _ := s.startRelay(k.URL())
	awaitNoLag(t, source)
	k.Delete()()
	k.Publish(bodyWithKey("e"), bodyWithKey("f"))
	s.awaitAccepted("e", "f")
}

func TestKafka_StaysUnhealthyWhileItMayNotJoinItsGroup(t *testing.T) {
	t.Parallel()
	k, s := relaytest.NewKafka(t, nil), newStubServer(t)
	var allowed atomic.Bool
	var rejections atomic.Int32
	k.Cluster.ControlKey(int16(kmsg.JoinGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		if allowed.Load() {
			return nil, nil, false
		}
		rejections.Add(1)
		resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode = kerr.GroupAuthorizationFailed.Code
		return resp, nil, true
	})
	r := s.newRelay(k.URL())
	runRelay(t, r)
	awaitHealth(t, r, false)
	// The client's delay doubles with each attempt, and has its maximum by the seventh.
	testkit.Eventually(t, "the client has retried", func() bool {
		if !r.sourceFailing.Load() {
			t.Fatal("the relay is healthy between two attempts to join")
		}
		return rejections.Load() >= testkit.Size[int32](5, 9)
	})
	allowed.Store(true)
	k.Publish(bodyWithKey("a"))
	s.awaitAccepted("a")
	awaitHealth(t, r, true)
}

func TestRecentError(t *testing.T) {
	t.Parallel()
	denied := kerr.GroupAuthorizationFailed
	var recent recentError
	start := time.Now()
	for _, poll := range []struct {
		second  time.Duration
		err     error
		records int
		want    error
	}{
		{second: 0},
		{second: 1, err: denied, want: denied},
		{second: 6, err: denied, want: denied},
		{second: 15, want: denied},
		{second: 16}, // the topic is empty
		{second: 20, err: denied, want: denied},
		{second: 21, records: 1},
		{second: 22},
	} {
		if got := recent.update(poll.err, poll.records, start.Add(poll.second*time.Second)); got != poll.want {
			t.Errorf("poll at second %d: got %v, want %v", poll.second, got, poll.want)
		}
	}
}

func TestKafka_DeadLetterTopicRecreated(t *testing.T) {
	t.Parallel()
	k, s := relaytest.NewKafka(t, nil), newStubServer(t)
	k.Publish("first")
	source, _ := s.startRelay(k.URL())
	awaitNoLag(t, source)
	admin := kadm.NewClient(k.Client)
	_, err := admin.DeleteTopic(t.Context(), relaytest.DeadName)
	check(t, err)
	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, relaytest.DeadName)
	check(t, err)
	k.Publish("second")
	awaitNoLag(t, source)
}

func TestKafka_StalledDeadLetterBlocksNothing(t *testing.T) {
	t.Parallel()
	k, s := relaytest.NewKafka(t, nil), newStubServer(t)
	k.Publish("invalid" + strings.Repeat(" ", 1000))
	compressed, release := make(chan bool, 1), make(chan struct{})
	k.Cluster.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		records := req.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records
		var batch kmsg.RecordBatch
		if batch.ReadFrom(records) == nil && batch.ProducerID < 0 { // only the relay's writes are not idempotent
			select {
			case compressed <- batch.Attributes&0b111 != 0:
			default:
			}
			k.Cluster.SleepControl(func() { <-release })
		}
		return nil, nil, false
	})
	r := s.newRelay(k.URL())
	runRelay(t, r)
	testkit.Eventually(t, "a dead letter is in flight", func() bool { return len(compressed) > 0 })
	if <-compressed {
		t.Error("the dead letter is compressed")
	}
	k.Publish(bodyWithKey("a"), bodyWithKey("b"))
	s.awaitAccepted("a", "b")
	awaitHealth(t, r, true)
	wantNonzeroLag(t, r.source)
	close(release)
	awaitNoLag(t, r.source)
}

func TestNATS_RecreatesConsumerWithItsSettings(t *testing.T) {
	t.Parallel()
	n, s := relaytest.NewNATS(t, nil), newStubServer(t)
	_, err := n.JS.CreateConsumer(t.Context(), relaytest.Name, jetstream.ConsumerConfig{Durable: "small", FilterSubject: relaytest.Name, MaxAckPending: 2})
	check(t, err)
	source, _ := s.startRelay(n.URL() + "?consumer=small")
	check(t, n.JS.DeleteConsumer(t.Context(), relaytest.Name, "small"))
	// These messages would take minutes if each pull waited for its timeout at the MaxAckPending limit.
	for i := range 300 {
		n.Publish(bodyWithKey(fmt.Sprint(i)))
	}
	awaitNoLag(t, source)
	c, err := n.JS.Consumer(t.Context(), relaytest.Name, "small")
	check(t, err)
	if cfg := c.CachedInfo().Config; cfg.MaxAckPending != 2 || cfg.FilterSubject != relaytest.Name {
		t.Errorf("got %+v, want the deleted consumer's settings", cfg)
	}
}
