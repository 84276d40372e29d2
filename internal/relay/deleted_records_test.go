package relay

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
)

// retainingBroker is a broker whose retention a test applies.
type retainingBroker struct {
	url     string
	publish func(keys ...string)
	// keepLast deletes all but the newest n records.
	keepLast func(n int64)
}

func eachRetainingBroker(t *testing.T, test func(*testing.T, retainingBroker)) {
	t.Run("kafka", func(t *testing.T) {
		t.Parallel()
		k := relaytest.NewKafka(t, nil)
		admin := kadm.NewClient(k.Client)
		keepLast := func(n int64) {
			ends, err := admin.ListEndOffsets(t.Context(), relaytest.Name)
			check(t, err)
			var before kadm.Offsets
			before.AddOffset(relaytest.Name, 0, ends[relaytest.Name][0].Offset-n, -1)
			deleted, err := admin.DeleteRecords(t.Context(), before)
			check(t, err)
			check(t, deleted.Error())
		}
		test(t, retainingBroker{k.URL(), func(keys ...string) { publishTo(t, k, 0, keys...) }, keepLast})
	})
	t.Run("nats", func(t *testing.T) {
		t.Parallel()
		test(t, retainingNATS(t, relaytest.NewNATS(t, nil)))
	})
}

func retainingNATS(t *testing.T, n *relaytest.NATS) retainingBroker {
	publish := func(keys ...string) {
		for _, key := range keys {
			n.Publish(bodyWithKey(key))
		}
	}
	keepLast := func(count int64) {
		stream, err := n.JS.Stream(t.Context(), relaytest.Name)
		check(t, err)
		usual := stream.CachedInfo().Config
		limited := usual
		limited.MaxMsgs = count
		if count == 0 {
			limited.MaxAge = 100 * time.Millisecond
			limited.Duplicates = limited.MaxAge
		}
		_, err = n.JS.UpdateStream(t.Context(), limited)
		check(t, err)
		testkit.Eventually(t, "the stream deletes its old records", func() bool {
			info, err := stream.Info(t.Context())
			return err == nil && int64(info.State.Msgs) == count
		})
		_, err = n.JS.UpdateStream(t.Context(), usual)
		check(t, err)
	}
	return retainingBroker{n.URL(), publish, keepLast}
}

// forwardAndStop runs a relay until it has forwarded and acknowledged the keys.
func (s *stubServer) forwardAndStop(b retainingBroker, keys ...string) {
	b.publish(keys...)
	source, stop := s.startRelay(b.url)
	s.awaitAccepted(keys...)
	awaitNoLag(s.t, source)
	stop()
}

func awaitDeletionAlarm(t *testing.T, r *Relay) {
	t.Helper()
	testkit.Eventually(t, "/statusz reports the deleted records", func() bool {
		status := get(r, "/statusz")
		return status.Code == http.StatusFailedDependency && strings.Contains(status.Body.String(), "deleted records")
	})
	if metrics := get(r, "/metrics").Body.String(); !strings.Contains(metrics, "notifier_relay_retention_up 0") {
		t.Errorf("got the metrics %s, want notifier_relay_retention_up 0", metrics)
	}
	if code := get(r, "/healthz").Code; code != http.StatusOK {
		t.Errorf("got %d from /healthz, want a ready relay", code)
	}
}

// wantHealthyAfter forwards two more batches. The relay has reported on the first when it reads the second.
func (s *stubServer) wantHealthyAfter(r *Relay, b retainingBroker) {
	s.t.Helper()
	for _, key := range []string{"next", "last"} {
		b.publish(key)
		s.awaitAccepted(key)
	}
	if status := get(r, "/statusz"); status.Code != http.StatusOK {
		s.t.Errorf("got %d, %q; want a healthy relay", status.Code, status.Body)
	}
}

func TestDeletedRecords_WhileStopped(t *testing.T) {
	t.Parallel()
	for name, kept := range map[string]int64{"some": 1, "all": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachRetainingBroker(t, func(t *testing.T, b retainingBroker) {
				s := newStubServer(t)
				s.forwardAndStop(b, "read")
				b.publish("lost", "newest")
				b.keepLast(kept)
				r := s.newRelay(b.url)
				stop := runRelay(t, r)
				awaitDeletionAlarm(t, r)
				b.publish("later")
				s.awaitAccepted("later")
				s.wantNoAttempt("lost")
				awaitNoLag(t, r.source)
				stop()

				restarted := s.newRelay(b.url)
				runRelay(t, restarted)
				s.wantHealthyAfter(restarted, b)
			})
		})
	}
}

func TestDeletedRecords_AlreadyRead(t *testing.T) {
	t.Parallel()
	eachRetainingBroker(t, func(t *testing.T, b retainingBroker) {
		s := newStubServer(t)
		s.forwardAndStop(b, "a", "b")
		b.publish("unread")
		b.keepLast(1)
		r := s.newRelay(b.url)
		runRelay(t, r)
		s.awaitAccepted("unread")
		awaitNoLag(t, r.source)
		b.keepLast(0)
		s.wantHealthyAfter(r, b)
	})
}

func TestDeletedRecords_BeforeFirstStart(t *testing.T) {
	t.Parallel()
	eachRetainingBroker(t, func(t *testing.T, b retainingBroker) {
		s := newStubServer(t)
		b.publish("old", "kept")
		b.keepLast(1)
		fresh := b.url + "&group=fresh"
		if strings.HasPrefix(b.url, "nats:") {
			fresh = b.url + "?consumer=fresh"
		}
		r := s.newRelay(fresh)
		runRelay(t, r)
		s.wantHealthyAfter(r, b)
	})
}

// The consumer's limit of one unacknowledged record stops the relay from reading while the server fails.
func TestDeletedRecords_NATSWhileBehind(t *testing.T) {
	t.Parallel()
	n, s := relaytest.NewNATS(t, nil), newStubServer(t)
	b := retainingNATS(t, n)
	_, err := n.JS.CreateConsumer(t.Context(), relaytest.Name, jetstream.ConsumerConfig{Durable: "narrow", MaxAckPending: 1, AckWait: time.Second})
	check(t, err)
	r := s.newRelay(b.url + "?consumer=narrow")
	runRelay(t, r)
	s.setError(wholeRequest, "unauthorized")
	b.publish("waiting", "lost", "kept")
	s.awaitAttempts(wholeRequest, 2)
	b.keepLast(1)
	s.setError(wholeRequest, "")
	s.awaitAccepted("kept")
	awaitDeletionAlarm(t, r)
}

func TestDeletedRecords_NATSOtherSubject(t *testing.T) {
	t.Parallel()
	n, s := relaytest.NewNATS(t, nil), newStubServer(t)
	_, err := n.JS.UpdateStream(t.Context(), jetstream.StreamConfig{Name: relaytest.Name, Subjects: []string{relaytest.Name, "audit"}})
	check(t, err)
	b := retainingNATS(t, n)
	b.url += "?consumer=filtered&subject=" + relaytest.Name
	s.forwardAndStop(b, "read")
	_, err = n.JS.Publish(t.Context(), "audit", nil)
	check(t, err)
	b.keepLast(0)
	r := s.newRelay(b.url)
	runRelay(t, r)
	s.wantHealthyAfter(r, b)
}

// Kafka records that wait for a retry are in the relay's memory, so their deletion loses nothing.
func TestDeletedRecords_KafkaWaitingRecord(t *testing.T) {
	t.Parallel()
	k, s := relaytest.NewKafka(t, nil), newStubServer(t)
	r := s.newRelay(k.URL())
	runRelay(t, r)
	s.setError(wholeRequest, "unauthorized")
	publishTo(t, k, 0, "waiting")
	s.awaitAttempts(wholeRequest, 1)
	check(t, k.Cluster.DeleteRecords(relaytest.Name, 0, 1))
	s.setError(wholeRequest, "")
	s.awaitAccepted("waiting")
	s.wantHealthyAfter(r, retainingBroker{publish: func(keys ...string) { publishTo(t, k, 0, keys...) }})
}

// deletingSource reports one deleted record.
type deletingSource struct{ memorySource }

func (*deletingSource) takeDeleted() int64 { return 1 }

func TestDeletedRecords_AlarmEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := New(&deletingSource{}, nil, Config{}, discardLogger())
		r.reportDeleted()
		time.Sleep(59 * time.Minute)
		during := get(r, "/statusz").Code
		time.Sleep(time.Minute)
		if after := get(r, "/statusz").Code; during != http.StatusFailedDependency || after != http.StatusOK {
			t.Errorf("got %d within the hour and %d after it, want 424 and 200", during, after)
		}
	})
}
