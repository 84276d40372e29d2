package features

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	sdk "github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// unsetValues lists how producers write a field that has no value.
var unsetValues = []struct{ name, json string }{
	{"null", `null`},
	{`""`, `""`},
	{"0", `0`},
	{"false", `false`},
	{"[]", `[]`},
	{"{}", `{}`},
	{"go-zero", `"0001-01-01T00:00:00Z"`},
	{"go-zero-string", `"0001-01-01 00:00:00 +0000 UTC"`},
	{"go-NullTime", `{"Time":"0001-01-01T00:00:00Z","Valid":false}`},
	{"naive-min", `"0001-01-01T00:00:00"`},       // .NET's DateTime and Python's datetime
	{"aware-min", `"0001-01-01T00:00:00+00:00"`}, // .NET's DateTimeOffset and Python's datetime in UTC
	{"dotnet-naive-max", `"9999-12-31T23:59:59.9999999"`},
	{"dotnet-max", `"9999-12-31T23:59:59.9999999+00:00"`},
	{"python-max", `"9999-12-31 23:59:59.999999+00:00"`},
	{"python-None", `"None"`},
	{"js-epoch", `"1970-01-01T00:00:00.000Z"`},
	{"js-max", `"+275760-09-13T00:00:00.000Z"`},
	{"js-9999", `"9999-12-31T00:00:00.000Z"`},
	{"js-2099-string", `"Thu Dec 31 2099 00:00:00 GMT+0100 (Central European Standard Time)"`},
}

// encodeRecordWith returns the body of relay message number n, with one field replaced by raw JSON.
func encodeRecordWith(t *testing.T, n int, field, value string) string {
	t.Helper()
	body, _ := json.Marshal(e2e.NewRelayMessage(n))
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(body, &fields); err != nil {
		t.Fatal(err)
	}
	fields[field] = json.RawMessage(value)
	body, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// The expected results come from the relay and server of 0.13.0, so -update does not rewrite them. Each line has a field,
// its JSON with UNSET in place of the value, and the values that were not dead-lettered.
func TestRelay_UnsetFieldsKeepTheirResults(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	recorded, err := os.ReadFile("testdata/relay_unset_fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(recorded)), "\n")
	var bodies []string
	for _, line := range lines {
		words := strings.Fields(line)
		for _, value := range unsetValues {
			bodies = append(bodies, encodeRecordWith(t, len(bodies), words[0], strings.ReplaceAll(words[1], "UNSET", value.json)))
		}
	}
	states := relayOnce(t, bodies)
	for i, line := range lines {
		want := strings.Fields(line)
		got := []string{want[0], want[1]}
		for j, value := range unsetValues {
			switch states[i*len(unsetValues)+j] {
			case "accepted":
				got = append(got, value.name)
			case "pending":
				got = append(got, value.name+"(pending)")
			}
		}
		if !cmp.Equal(want, got) {
			t.Errorf("the results have changed:\n got: %s\nwant: %s", strings.Join(got, " "), line)
		}
	}
}

// relayOnce returns the state of each outbox row once the server has accepted or rejected it.
func relayOnce(t *testing.T, bodies []string) (states []string) {
	source := relaytest.NewPostgres(t)
	source.Publish(bodies...)
	e2e.LaunchRelay(t, source.URL(), startRelayTarget(t, e2e.StartProviders(t)).URL())
	testkit.Eventually(t, "every row has a result", func() bool {
		rows, _ := source.Pool.Query(t.Context(), `SELECT state FROM notifier_outbox
			WHERE state <> 'pending' OR error ~ '^(held|invalid|unknown_|unsupported_)' ORDER BY id`)
		var err error
		states, err = pgx.CollectRows(rows, pgx.RowTo[string])
		return err == nil && len(states) == len(bodies)
	})
	return states
}

// The changelog's statement revives the rows that 0.14.0 dead-lettered for an unset expiry, and sends none late or twice.
func TestRelay_RetryRowsWithUnsetExpiry(t *testing.T) {
	t.Parallel()
	sim, source := e2e.StartProviders(t), relaytest.NewPostgres(t)
	s := startRelayTarget(t, sim)
	c, err := sdk.New(sdk.Config{URL: s.URL()})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]int{}
	for i, row := range []struct {
		field, value string
		age          time.Duration
		wantSent     bool
	}{
		{"expires_at", `""`, 0, true},
		{"expires_at", `"0001-01-01T00:00:00Z"`, 0, true},
		{"expires_at", `"9999-12-31T23:59:59Z"`, 0, true},
		{"expires_at", `"Thu Dec 31 2099 00:00:00 GMT+0100 (Central European Standard Time)"`, 0, true},
		{"expires_at", `""`, 2 * time.Hour, false},  // past expires_after
		{"expires_at", `""`, 25 * time.Hour, false}, // past -max-age
		{"recipient", `""`, 0, false},
	} {
		// Like 0.14.0, forward the row unchanged and store the server's error.
		body := encodeRecordWith(t, i, row.field, row.value)
		results, _ := c.SendBatchJSON(t.Context(), []json.RawMessage{[]byte(body)})
		_, err := source.Pool.Exec(t.Context(), `INSERT INTO notifier_outbox (message, created_at, state, error) VALUES ($1, $2, 'dead', $3)`,
			body, time.Now().Add(-row.age), fmt.Sprint(results[0].Err))
		if err != nil {
			t.Fatal(err)
		}
		if row.wantSent {
			want[e2e.NewRelayMessage(i).To.APNs[0].Token] = 1
		}
	}
	r := e2e.LaunchRelay(t, source.URL(), s.URL())
	statement := regexp.MustCompile(`UPDATE notifier_outbox .*expires_at.*`).FindString(e2e.ReadManualPage(t, "../CHANGELOG.md"))
	for _, wantRows := range []int64{6, 0} {
		if tag, err := source.Pool.Exec(t.Context(), statement); err != nil || tag.RowsAffected() != wantRows {
			t.Fatalf("%s: got %s, %v; want %d rows", statement, tag, err, wantRows)
		}
		r.AwaitNoLag()
		e2e.WantRelayed(t, s, sim, want)
	}
}
