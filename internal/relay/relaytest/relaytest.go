// Package relaytest sets up each of the relay's sources for tests. Postgres and NATS are
// real servers. Kafka is franz-go's in-process broker, kfake.
package relaytest

import (
	"context"
	"crypto/rand"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// Name is the subject or topic for records, and DeadName the one for dead letters.
const Name, DeadName = "orders", "dead.orders"

// Source is a queue or outbox table that a relay reads, as seen by the application that writes to it.
type Source interface {
	URL() string
	Publish(bodies ...string)
	DeadLetters() []DeadLetter
	// Rewind returns a URL from which a relay reads all records again.
	Rewind() string
	// Delete drops the table, stream or topic, and returns a function that creates an empty one.
	Delete() (recreate func())
}

// DeadLetter is a dead-lettered record.
type DeadLetter struct{ Body, Reason string }

// Each runs test in parallel with an empty source of each kind.
func Each(t *testing.T, test func(*testing.T, Source)) {
	t.Run("postgres", func(t *testing.T) { t.Parallel(); test(t, NewPostgres(t)) })
	t.Run("nats", func(t *testing.T) { t.Parallel(); test(t, NewNATS(t, nil)) })
	t.Run("kafka", func(t *testing.T) { t.Parallel(); test(t, NewKafka(t, nil)) })
}

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Postgres is a database with an outbox table.
type Postgres struct {
	t    *testing.T
	Pool *pgxpool.Pool
}

// NewPostgres creates a database on the shared server.
func NewPostgres(t *testing.T) *Postgres {
	pool, err := pgxpool.New(t.Context(), servertest.SharedPostgres(t).Database(t))
	requireNoError(t, err)
	t.Cleanup(pool.Close)
	_, err = pool.Exec(t.Context(), outbox.Schema)
	requireNoError(t, err)
	return &Postgres{t, pool}
}

// URL implements Source.
func (p *Postgres) URL() string { return p.Pool.Config().ConnString() }

// Publish implements Source.
func (p *Postgres) Publish(bodies ...string) {
	_, err := p.Pool.Exec(p.t.Context(), `INSERT INTO notifier_outbox (message) SELECT unnest($1::text[])::json`, bodies)
	requireNoError(p.t, err)
}

// DeadLetters implements Source.
func (p *Postgres) DeadLetters() []DeadLetter {
	rows, _ := p.Pool.Query(p.t.Context(), `SELECT coalesce(message::text, ''), error FROM notifier_outbox WHERE state = 'dead'`)
	letters, err := pgx.CollectRows(rows, pgx.RowToStructByPos[DeadLetter])
	requireNoError(p.t, err)
	return letters
}

// Rewind implements Source.
func (p *Postgres) Rewind() string {
	_, err := p.Pool.Exec(p.t.Context(), `UPDATE notifier_outbox SET state = 'pending'`)
	requireNoError(p.t, err)
	return p.URL()
}

// Delete implements Source.
func (p *Postgres) Delete() (recreate func()) {
	_, err := p.Pool.Exec(p.t.Context(), `DROP TABLE notifier_outbox`)
	requireNoError(p.t, err)
	return func() {
		_, err := p.Pool.Exec(p.t.Context(), outbox.Schema)
		requireNoError(p.t, err)
	}
}

// Role is a database role with only the grants that a relay needs.
type Role struct {
	// URL connects as the role.
	URL  string
	name string
	db   *Postgres
}

// CreateRole creates a role for a relay. Its name is unique, because roles belong to the whole server.
func (p *Postgres) CreateRole() *Role {
	r := &Role{name: "relay_" + strings.ToLower(rand.Text()), db: p}
	u, err := url.Parse(p.URL())
	requireNoError(p.t, err)
	u.User = url.UserPassword(r.name, "password")
	r.URL = u.String()
	r.Exec("CREATE ROLE RELAY LOGIN PASSWORD 'password'; GRANT SELECT, UPDATE ON notifier_outbox TO RELAY")
	return r
}

// Exec runs statements as the table's owner, after replacing RELAY with the role's name.
func (r *Role) Exec(statements string) {
	r.db.t.Helper()
	_, err := r.db.Pool.Exec(r.db.t.Context(), strings.ReplaceAll(statements, "RELAY", r.name))
	requireNoError(r.db.t, err)
}

// NATS is a server with a source stream and a dead-letter stream.
type NATS struct {
	*servertest.NATS
	t    *testing.T
	JS   jetstream.JetStream
	Dead jetstream.Stream
}

// NewNATS starts a server with the given flags and connects with the given options.
func NewNATS(t *testing.T, flags []string, options ...nats.Option) *NATS {
	n := &NATS{NATS: servertest.NewNATS(t, flags...), t: t}
	conn, err := nats.Connect(n.Addr(), append(options, nats.Timeout(time.Minute), nats.ReconnectWait(50*time.Millisecond), nats.MaxReconnects(-1))...)
	requireNoError(t, err)
	t.Cleanup(conn.Close)
	n.JS, err = jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	requireNoError(t, err)
	_, err = n.JS.CreateStream(t.Context(), jetstream.StreamConfig{Name: Name})
	requireNoError(t, err)
	n.Dead, err = n.JS.CreateStream(t.Context(), jetstream.StreamConfig{Name: "dead", Subjects: []string{DeadName}})
	requireNoError(t, err)
	// A short ack wait redelivers a killed relay's messages quickly.
	_, err = n.JS.CreateConsumer(t.Context(), Name, jetstream.ConsumerConfig{Durable: "notifier-relay", AckWait: time.Second})
	requireNoError(t, err)
	return n
}

// URL implements Source.
func (n *NATS) URL() string { return "nats://" + n.Addr() + "/" + Name }

// Publish implements Source.
func (n *NATS) Publish(bodies ...string) {
	for _, body := range bodies {
		_, err := n.JS.Publish(n.t.Context(), Name, []byte(body), jetstream.WithExpectStream(Name))
		requireNoError(n.t, err)
	}
}

// DeadLetters implements Source.
func (n *NATS) DeadLetters() (letters []DeadLetter) {
	info, err := n.Dead.Info(n.t.Context())
	requireNoError(n.t, err)
	for i := range info.State.LastSeq {
		m, err := n.Dead.GetMsg(n.t.Context(), i+1)
		requireNoError(n.t, err)
		letters = append(letters, DeadLetter{string(m.Data), m.Header.Get("Notifier-Error")})
	}
	return letters
}

// Rewind implements Source.
func (n *NATS) Rewind() string { return n.URL() + "?consumer=replay" }

// Delete implements Source.
func (n *NATS) Delete() (recreate func()) {
	requireNoError(n.t, n.JS.DeleteStream(n.t.Context(), Name))
	return func() {
		_, err := n.JS.CreateStream(n.t.Context(), jetstream.StreamConfig{Name: Name})
		requireNoError(n.t, err)
	}
}

// Kafka is a broker with a source topic of two partitions and a dead-letter topic.
type Kafka struct {
	t       *testing.T
	Cluster *kfake.Cluster
	Client  *kgo.Client
	letters []DeadLetter
}

// NewKafka starts a broker with the given settings and connects with the given options.
func NewKafka(t *testing.T, settings []kfake.Opt, options ...kgo.Opt) *Kafka {
	cluster, err := kfake.NewCluster(append(settings, kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(time.Second),
		kfake.SeedTopics(2, Name), kfake.SeedTopics(1, DeadName))...)
	requireNoError(t, err)
	t.Cleanup(cluster.Close)
	k := &Kafka{t: t, Cluster: cluster}
	k.Client, err = kgo.NewClient(append(options, kgo.SeedBrokers(k.Addr()), kgo.ConsumeTopics(DeadName),
		kgo.DefaultProduceTopic(Name), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))...)
	requireNoError(t, err)
	t.Cleanup(k.Client.Close)
	return k
}

// Addr returns the broker's host and port.
func (k *Kafka) Addr() string { return k.Cluster.ListenAddrs()[0] }

// URL implements Source.
func (k *Kafka) URL() string { return "kafka://" + k.Addr() + "/" + Name + "?session_timeout=1500ms" }

// Publish implements Source. All records have the same Kafka key.
func (k *Kafka) Publish(bodies ...string) {
	var records []*kgo.Record
	for _, body := range bodies {
		records = append(records, kgo.KeyStringRecord("customer-1", body))
	}
	requireNoError(k.t, k.Client.ProduceSync(k.t.Context(), records...).FirstErr())
}

// DeadLetters implements Source.
func (k *Kafka) DeadLetters() []DeadLetter {
	ctx, cancel := context.WithTimeout(k.t.Context(), time.Minute)
	defer cancel()
	ends, err := kadm.NewClient(k.Client).ListEndOffsets(ctx, DeadName)
	requireNoError(k.t, err)
	for int64(len(k.letters)) < ends[DeadName][0].Offset {
		fetches := k.Client.PollFetches(ctx)
		requireNoError(k.t, fetches.Err())
		for _, r := range fetches.Records() {
			letter := DeadLetter{Body: string(r.Value)}
			for _, h := range r.Headers {
				if h.Key == "Notifier-Error" {
					letter.Reason = string(h.Value)
				}
			}
			k.letters = append(k.letters, letter)
		}
	}
	return k.letters
}

// Rewind implements Source.
func (k *Kafka) Rewind() string { return k.URL() + "&group=replay" }

// Delete implements Source.
func (k *Kafka) Delete() (recreate func()) {
	admin := kadm.NewClient(k.Client)
	_, err := admin.DeleteTopic(k.t.Context(), Name)
	requireNoError(k.t, err)
	return func() {
		_, err := admin.CreateTopic(k.t.Context(), 2, 1, nil, Name)
		requireNoError(k.t, err)
		k.Client.PurgeTopicsFromProducing(Name)
	}
}
