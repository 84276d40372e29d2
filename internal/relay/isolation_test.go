package relay

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
)

// recordKind is a kind of test record, and the state that it must reach regardless of the rest of its batch.
type recordKind struct {
	publish func()
	// want is empty for a record that the source skips.
	want state
}

// A bad record never changes the outcome of other records, and never causes a source error.
func TestSources_BadRecordNeverAffectsOthers(t *testing.T) {
	t.Parallel()
	relaytest.Each(t, func(t *testing.T, producer relaytest.Source) {
		s := newStubServer(t)
		kinds := badRecordKinds(s, producer)
		maps.Copy(kinds, undecodableKinds(t, producer))
		names := slices.Sorted(maps.Keys(kinds))
		r := s.newRelay(producer.URL())
		t.Cleanup(r.source.Close)

		seed := rand.Uint64()
		t.Log("seed", seed)
		random := rand.New(rand.NewPCG(seed, 0))
		seen, wantDead := map[string]bool{}, 0
		// Every kind appears once among valid records. Then the kinds are mixed.
		for round := range len(names) + 5 {
			var bad []string
			if round < len(names) {
				bad = names[round : round+1]
			} else {
				for range 2 + random.IntN(8) {
					bad = append(bad, names[random.IntN(len(names))])
				}
			}
			batch := append(make([]string, 2+random.IntN(4)), bad...) // an empty name is a valid record
			random.Shuffle(len(batch), func(i, j int) { batch[i], batch[j] = batch[j], batch[i] })
			want, got, missing := map[state]int{}, map[state]int{}, 0
			for _, name := range batch {
				kind, isBad := kinds[name]
				if !isBad {
					kind = recordKind{func() { producer.Publish(bodyWithKey("valid")) }, accepted}
				}
				if kind.publish(); kind.want != "" {
					want[kind.want]++
					missing++
				}
			}
			testkit.Eventually(t, fmt.Sprintf("%q is forwarded", batch), func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), batchTimeout)
				defer cancel()
				check(t, r.source.processBatch(ctx, func(records []record) []verdict {
					verdicts, _ := r.forwardRecords(ctx, records)
					for i, v := range verdicts {
						if valid := string(records[i].body) == bodyWithKey("valid"); valid != (v.state == accepted) {
							t.Errorf("%q: %.60q is %s: %s", batch, records[i].body, v.state, v.reason)
						}
						if !seen[records[i].origin] {
							seen[records[i].origin] = true
							got[v.state]++
							missing--
						}
					}
					return verdicts
				}))
				return missing <= 0
			})
			if !maps.Equal(got, want) {
				t.Fatalf("%q: got %v, want %v", batch, got, want)
			}
			wantDead += want[dead]
		}
		runRelay(t, r)
		testkit.Eventually(t, "all dead letters are written", func() bool { return len(producer.DeadLetters()) >= wantDead })
	})
}

// badRecordKinds returns the kinds of bad record that apply to every source.
func badRecordKinds(s *stubServer, producer relaytest.Source) map[string]recordKind {
	s.setError("rejected", `{"status":400,"code":"invalid","detail":"\u0000 \ud83d\ude00"}`)
	s.setError("unknown", "unknown_type")
	s.setError("crash", `{"status":500,"code":"internal"}`)
	s.setError("early", `{"status":400,"code":"invalid","field":"send_at","detail":"send_at must be at most 84h0m0s in the future"}`)
	early := dead
	if _, holds := producer.(*relaytest.Postgres); holds {
		early = pending
	}
	kind := func(body string, want state) recordKind { return recordKind{func() { producer.Publish(body) }, want} }
	return map[string]recordKind{
		"rejected":           kind(bodyWithKey("rejected"), dead),
		"unknown type":       kind(bodyWithKey("unknown"), pending),
		"server error":       kind(bodyWithKey("crash"), pending),
		"too early":          kind(`{"key":"early","send_at":"2100-01-01T00:00:00Z"}`, early),
		"no key":             kind(`{}`, dead),
		"not an object":      kind(`[1]`, dead),
		"duplicate field":    kind(`{"key":"a","key":"b"}`, dead),
		"too deep":           kind(`{"key":"a","data":`+strings.Repeat("[", 9999)+strings.Repeat("]", 9999)+`}`, dead),
		"empty envelope":     kind(`{"schema":{},"payload":null}`, dead),
		"blocked with 403":   kind(bodyWithKey(blockedPrefix+"403"), pending),
		"blocked with 413":   kind(bodyWithKey(blockedPrefix+"413"), pending),
		"blocked with 502":   kind(bodyWithKey(blockedPrefix+"502"), pending),
		"blocked with 200":   kind(bodyWithKey(blockedPrefix+"200"), pending),
		"connection dropped": kind(bodyWithKey(blockedPrefix), pending),
		"blocked, expired":   kind(`{"key":"`+blockedPrefix+`403","expires_at":"2020-01-01T00:00:00Z"}`, dead),
	}
}

// undecodableKinds returns the kinds of bad record that are specific to the producer's source.
func undecodableKinds(t *testing.T, producer relaytest.Source) map[string]recordKind {
	ctx := t.Context()
	switch p := producer.(type) {
	case *relaytest.Postgres:
		// Drop the constraints: an application's own outbox table may lack them, and may use any encoding.
		_, err := p.Pool.Exec(ctx, `
			ALTER TABLE notifier_outbox DROP CONSTRAINT notifier_outbox_created_at_check, ALTER created_at DROP NOT NULL, ALTER message DROP NOT NULL;
			UPDATE pg_database SET encoding = pg_char_to_encoding('WIN1252') WHERE datname = current_database()`)
		check(t, err)
		p.Pool.Reset()
		row := func(values string) recordKind {
			return recordKind{func() {
				_, err := p.Pool.Exec(ctx, `INSERT INTO notifier_outbox (message, created_at) VALUES (`+values+`)`)
				check(t, err)
			}, dead}
		}
		return map[string]recordKind{
			"no UTF-8 form": row(`convert_from('\x228122', 'WIN1252')::json, now()`),
			"null message":  row(`NULL, now()`),
			"null time":     row(`'{"key":"a"}', NULL`),
			"infinite time": row(`'{"key":"a"}', 'infinity'`),
			"distant time":  row(`'{"key":"a"}', '294276-01-01'`),
		}
	case *relaytest.NATS:
		withStatus := func(status string) recordKind {
			return recordKind{func() {
				_, err := p.JS.PublishMsg(ctx, &nats.Msg{Subject: relaytest.Name, Header: nats.Header{"Status": {status}}})
				check(t, err)
			}, dead}
		}
		return map[string]recordKind{
			"binary":        {func() { p.Publish("\x00\xff") }, dead},
			"status header": withStatus("shipped"),
			"status 503":    withStatus("503"),
		}
	case *relaytest.Kafka:
		huge, err := kgo.NewClient(kgo.SeedBrokers(p.Addr()), kgo.DefaultProduceTopic(relaytest.Name), kgo.WithCompressor(hugeBatch{}))
		check(t, err)
		t.Cleanup(huge.Close)
		produce := func(c *kgo.Client, r kgo.Record, want state) recordKind {
			return recordKind{func() { check(t, c.ProduceSync(ctx, new(r)).FirstErr()) }, want}
		}
		return map[string]recordKind{
			"binary":          {func() { p.Publish("\x00\xff") }, dead},
			"tombstone":       produce(p.Client, kgo.Record{Key: []byte("a")}, ""),
			"future time":     produce(p.Client, kgo.Record{Value: []byte(bodyWithKey("a")), Timestamp: time.Now().AddDate(1, 0, 0)}, dead),
			"oversized batch": produce(huge, kgo.Record{Value: make([]byte, 100)}, dead),
		}
	}
	return nil
}

// hugeBatch is a compressor whose output declares a size above the relay's limit.
type hugeBatch struct{}

func (hugeBatch) Compress(*bytes.Buffer, []byte, ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	return binary.AppendUvarint(nil, maxDecompressedBytes+1), kgo.CodecSnappy
}
