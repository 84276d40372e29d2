package relay

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func TestSources_DeadLetterInvalidRecords(t *testing.T) {
	t.Parallel()
	relaytest.Each(t, func(t *testing.T, producer relaytest.Source) {
		s := newStubServer(t)
		s.setError("bad", "data_missing")
		want := map[string]string{
			bodyWithKey("bad"): "data_missing: a··b·",
			`{"type":"t"}`:     "no idempotency key",
			`[1]`:              "must be a JSON object",
		}
		for body := range want {
			producer.Publish(body)
		}
		producer.Publish(bodyWithKey("good"))
		source, _ := s.startRelay(producer.URL())
		s.awaitAccepted("good")
		awaitNoLag(t, source)
		letters := producer.DeadLetters()
		for body, reason := range want {
			if !slices.ContainsFunc(letters, func(l relaytest.DeadLetter) bool { return l.Body == body && strings.Contains(l.Reason, reason) }) {
				t.Errorf("no dead letter for %.40s with the reason %q", body, reason)
			}
		}
	})
}

func TestSources_WaitingRecordBlocksNothingAndSurvivesRestart(t *testing.T) {
	t.Parallel()
	relaytest.Each(t, func(t *testing.T, producer relaytest.Source) {
		s := newStubServer(t)
		s.setError("early", "unknown_type")
		producer.Publish(bodyWithKey("a"), bodyWithKey("b"), bodyWithKey("early"))
		source, stop := s.startRelay(producer.URL())
		s.awaitAttempts("early", 1)
		producer.Publish(bodyWithKey("c"), bodyWithKey("d"))
		s.awaitAccepted("a", "b", "c", "d")
		wantNonzeroLag(t, source)
		stop()

		s.setError("early", "")
		source, _ = s.startRelay(producer.URL())
		s.awaitAccepted("early")
		awaitNoLag(t, source)
	})
}

func TestSources_RevokedAPIKeyLosesNothing(t *testing.T) {
	t.Parallel()
	relaytest.Each(t, func(t *testing.T, producer relaytest.Source) {
		s := newStubServer(t)
		s.setError(wholeRequest, "unauthenticated")
		producer.Publish(bodyWithKey("a"), bodyWithKey("b"))
		source, _ := s.startRelay(producer.URL())
		s.awaitAttempts(wholeRequest, 1)
		wantNonzeroLag(t, source)
		s.setError(wholeRequest, "")
		s.awaitAccepted("a", "b")
		awaitNoLag(t, source)
	})
}

func TestPostgres_CommitsOutOfOrder(t *testing.T) {
	t.Parallel()
	ctx, db, s := t.Context(), relaytest.NewPostgres(t), newStubServer(t)
	s.startRelay(servertest.NewPgBouncer(t, servertest.SharedPostgres(t)).URL(db.URL()))
	slow, err := db.Pool.Begin(ctx)
	check(t, err)
	defer slow.Rollback(ctx)
	check(t, outbox.Insert(ctx, slow, client.Message{Key: "slow", Data: map[string]any{"name": "a\x00b"}}))
	if outbox.Insert(ctx, slow, client.Message{}) == nil {
		t.Error("Insert accepted a message without a key")
	}
	if outbox.Insert(ctx, slow, client.Message{Key: "large", Type: strings.Repeat("x", 256<<10)}) == nil {
		t.Error("Insert accepted a message that is too large to relay")
	}
	if outbox.Insert(ctx, slow, client.Message{Key: "large", Attachments: []notifier.Attachment{{Content: make([]byte, notifier.MaxAttachmentBytes+1)}}}) == nil {
		t.Error("Insert accepted attachments that no policy allows")
	}

	sqlDB := stdlib.OpenDBFromPool(db.Pool)
	defer sqlDB.Close()
	fast, err := sqlDB.BeginTx(ctx, nil)
	check(t, err)
	check(t, outbox.InsertSQL(ctx, fast, client.Message{Key: "fast"}))
	check(t, fast.Commit())
	s.awaitAccepted("fast")
	s.wantNoAttempt("slow")
	check(t, slow.Commit(ctx))
	s.awaitAccepted("slow")
}

func TestPostgres_Reconnects(t *testing.T) {
	t.Parallel()
	db, s := relaytest.NewPostgres(t), newStubServer(t)
	s.startRelay(db.URL())
	_, err := db.Pool.Exec(t.Context(), `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND application_name = $1`, clientName)
	check(t, err)
	db.Publish(bodyWithKey("a"))
	s.awaitAccepted("a")
}

func TestNATS_ReconnectsAndReadsKeyHeader(t *testing.T) {
	t.Parallel()
	n, s := relaytest.NewNATS(t, nil), newStubServer(t)
	s.startRelay(n.URL())
	check(t, n.Restart())
	testkit.Eventually(t, "the producer reconnects", func() bool { return n.JS.Conn().Stats().Reconnects > 0 && n.JS.Conn().IsConnected() })
	_, err := n.JS.PublishMsg(t.Context(), &nats.Msg{Subject: relaytest.Name, Header: nats.Header{"idempotency-key": {"a"}}, Data: []byte("{}")})
	check(t, err)
	s.awaitAccepted("a")
}

func TestKafka_ReadsOnlyCommittedRecords(t *testing.T) {
	t.Parallel()
	k, s := relaytest.NewKafka(t, nil, kgo.TransactionalID("shop")), newStubServer(t)
	source, _ := s.startRelay(k.URL())
	check(t, k.Client.BeginTransaction())
	k.Publish(bodyWithKey("aborted"), bodyWithKey("aborted"))
	check(t, k.Client.EndTransaction(t.Context(), kgo.TryAbort))
	check(t, k.Client.BeginTransaction())
	check(t, k.Client.ProduceSync(t.Context(), &kgo.Record{Value: []byte("{}"), Headers: []kgo.RecordHeader{{Key: keyHeader, Value: []byte("committed")}}}).FirstErr())
	check(t, k.Client.EndTransaction(t.Context(), kgo.TryCommit))
	s.awaitAccepted("committed")
	awaitNoLag(t, source)
	s.wantNoAttempt("aborted")
	if dead := k.DeadLetters(); len(dead) > 0 {
		t.Errorf("got dead letters %q, want none", dead)
	}
}

func TestBrokers_FailedDeadLetterIsNotAcknowledged(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, producer relaytest.Source, breakDeadLetters func()) {
		producer.Publish("invalid")
		source, err := Open(t.Context(), producer.URL(), discardLogger())
		check(t, err)
		defer source.Close()
		breakDeadLetters()
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		defer cancel()
		testkit.Eventually(t, "dead-lettering fails", func() bool {
			err := source.processBatch(ctx, func(r []record) []verdict { return slices.Repeat([]verdict{{state: dead}}, len(r)) })
			return err != nil && strings.Contains(err.Error(), "dead-letter orders/")
		})
		wantNonzeroLag(t, source)
	}
	t.Run("nats", func(t *testing.T) {
		n := relaytest.NewNATS(t, nil)
		test(t, n, func() { check(t, n.JS.DeleteStream(t.Context(), "dead")) })
	})
	t.Run("kafka", func(t *testing.T) {
		k := relaytest.NewKafka(t, nil)
		test(t, k, func() {
			k.Cluster.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
				topic, resp := req.(*kmsg.ProduceRequest).Topics[0], req.ResponseKind().(*kmsg.ProduceResponse)
				resp.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID,
					Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}}}
				return resp, nil, true
			})
		})
	})
}

func TestBrokers_OversizedDeadLetterOmitsBody(t *testing.T) {
	t.Parallel()
	n, k := relaytest.NewNATS(t, nil), relaytest.NewKafka(t, nil)
	cfg := n.Dead.CachedInfo().Config
	cfg.MaxMsgSize = 2000
	_, err := n.JS.UpdateStream(t.Context(), cfg)
	check(t, err)
	_, err = kadm.NewClient(k.Client).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("2000")}}, relaytest.DeadName)
	check(t, err)
	incompressible := make([]byte, 4000)
	rand.Read(incompressible)
	for _, producer := range []relaytest.Source{n, k} {
		producer.Publish(string(incompressible))
		source, _ := newStubServer(t).startRelay(producer.URL())
		awaitNoLag(t, source)
		if dead := producer.DeadLetters(); len(dead) == 0 || dead[0].Body != "" || dead[0].Reason == "" {
			t.Errorf("%s: got %.40q, want a reason without a body", producer.URL(), dead)
		}
	}
}

func TestOpen_Errors(t *testing.T) {
	t.Parallel()
	n, k, db := relaytest.NewNATS(t, nil), relaytest.NewKafka(t, nil), servertest.SharedPostgres(t)
	_, err := n.JS.CreateConsumer(t.Context(), relaytest.Name, jetstream.ConsumerConfig{Durable: "lossy", MaxDeliver: 3})
	check(t, err)
	for _, tc := range [][2]string{
		{"hunter2", "is not a URL"},
		{"amqp://ann:hunter2@" + n.Addr(), "the scheme must be"},
		{db.Database(t), "notifier relay -schema"},
		{"postgres://" + db.Addr() + "/x?password=hunter2&sslmode=on", "sslmode must be"},
		{"nats://" + n.Addr(), "expected nats://HOST:PORT/STREAM"},
		{"nats://127.0.0.1:70000/x", "between 1 and 65535"},
		{n.URL() + "2", "stream not found"},
		{n.URL() + "?group=x", `unknown option "group"; allowed: consumer`},
		{n.URL() + "?dead_letter=nowhere", "needs a separate stream"},
		{n.URL() + "?dead_letter=orders", "needs a separate stream"},
		{n.URL() + "?consumer=lossy", "could lose messages"},
		{n.URL() + "?subject=other", "has the filter"},
		{n.URL() + "?tls=yes", "true or false"},
		{n.URL() + "?tls=true", "secure connection not available"},
		{n.URL() + "?ca_file=", "exactly one value"},
		{n.URL() + "?ca_file=relay.go", "must contain PEM certificates"},
		{n.URL() + "?cert_file=x", "must be used together"},
		{"kafka://" + k.Addr() + "/other", "topic other does not exist"},
		{"kafka://ann:hunter2@" + k.Addr() + "/orders", "sasl must be"},
		{k.URL() + "&sasl=plain", "requires a user and password"},
		{k.URL() + "&dead_letter=nowhere", "topic nowhere does not exist"},
		{k.URL() + "&dead_letter=orders", "must differ"},
	} {
		wantOpenError(t, tc[0], tc[1])
	}
}
