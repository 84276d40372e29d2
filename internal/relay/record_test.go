package relay

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/client"
)

func TestRecord_ToMessage(t *testing.T) {
	t.Parallel()
	created := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	const limited = `{"created_at":"2026-12-01T09:00:00Z","expires_at":"2026-12-01T10:00:00Z","key":"k"}`
	const repaired = `"data":{"x":"a` + "\ufffd" + `"}`
	for _, tc := range []struct {
		body, header  string
		created       time.Time
		want, wantErr string
	}{
		{body: `{"key":"k"}`, want: limited},
		{body: "\ufeff {\"key\":\"k\"}\r\n", want: limited},
		{body: `{"key":null,"expires_at":null}`, header: "k", want: limited},
		{body: `{"key":"k","expires_at":"2027-01-01T00:00:00Z"}`, header: "k", want: limited},
		{body: `{"key":"k","expires_at":"2026-12-01 10:30:00+01"}`, want: `"expires_at":"2026-12-01 10:30:00+01"`},
		{body: `{"key":"k","send_at":"2026-12-03T09:00:00Z"}`, want: `"expires_at":"2026-12-03T10:00:00Z"`},
		{body: `{"key":"k","send_at":"2026-11-03T09:00:00Z"}`, want: `"expires_at":"2026-12-01T10:00:00Z"`},
		{body: `{"key":9007199254740993,"new":[1.50,"<"]}`, header: "9007199254740993", want: `"key":9007199254740993,"new":[1.50,"<"]`},
		{body: `{"key":"k","created_at":"2026-11-30T09:00:00Z"}`, want: `"created_at":"2026-11-30T09:00:00Z"`},
		{body: `"{\"key\":\"k\"}"`, want: limited},
		{body: `{"schema":{"type":"string"},"payload":"{\"key\":\"k\"}"}`, want: limited},
		{body: `{"schema":{},"payload":{"payload":{},"eventType":"x"}}`, header: "k", want: limited},
		{body: `{"specversion":"1.0","id":"1","type":"x","data":{"key":"k"}}`, want: limited},
		{body: `{"specversion":"1.0","data":{"schema":{},"payload":{"payload":{"key":"k"}}}}`, want: limited},
		{body: `{"specversion":"1.0","data_base64":"eyJrZXkiOiJrIn0="}`, want: limited},
		{body: `{"key":"k","recipient":"u","payload":{}}`, want: `"payload":{}`},
		{body: `{"specversion":"1.0","data_base64":"!"}`, wantErr: "envelope's data_base64"},
		{body: `{"specversion":"1.0"}`, wantErr: "inside the envelope"},
		{body: `{"schema":{},"payload":null}`, wantErr: "inside the envelope"},
		{body: `{"schema":{},"payload":{"op":"c","source":{},"after":{}}}`, wantErr: "outbox event router"},
		{body: `{"payload":{"payload":{"payload":{"payload":{}}}}}`, wantErr: "nested envelopes"},
		{body: bodyWithKey(strings.Repeat("x", maxRecordBytes)), wantErr: "exceeds the limit"},
		{body: `{"key":"k"}`, header: "other", wantErr: "differ"},
		{body: `{"key":"k"}`, header: `"k"`, want: limited},
		{body: `{"key":"a/\"b\""}`, header: `"a\/\"b\""`, want: `"key":"a/\"b\""`},
		{body: `{}`, header: `"k"`, want: `"key":"\"k\""`},
		{body: `{"key":"k"}`, header: `"other"`, wantErr: "differ"},
		{body: `{"key":"\"k\""}`, header: "k", wantErr: "differ"},
		{body: `{"key":""}`, wantErr: "no idempotency key"},
		{body: `{"key":"a","key":"b"}`, wantErr: "duplicate"},
		{body: "{\"key\":\"\xff\"}", wantErr: "invalid UTF-8"},
		{body: `{"key":"k","data":{"x":"a\ud83d"}}`, want: repaired},
		{body: `{"specversion":"1.0","data":{"key":"k","data":{"x":"a\ud83d"}}}`, want: repaired},
		{body: `{"schema":{},"payload":{"key":"k","data":{"x":"a\ud83d"}}}`, want: repaired},
		{body: `{"schema":{},"payload":"{\"key\":\"k\",\"data\":{\"x\":\"a\\ud83d\"}}"}`, want: repaired},
		{body: `{"key":"k","recipient":"r\ud83d"}`, wantErr: "surrogate"},
		{body: `{"specversion":"1.0","data":{"key":"k","recipient":"r\ud83d"}}`, wantErr: "surrogate"},
		{body: `{"key":"k","data":{"x":"Zo` + "\xeb" + `\ud83d"}}`, wantErr: "invalid UTF-8"},
		{body: `{"key":"a"},{"key":"b"}`, wantErr: "not valid JSON"},
		{body: `null`, header: "k", wantErr: "must be a JSON object"},
		{body: ``, wantErr: "must be a JSON object"},
		{body: `{"key":"k","send_at":"2026-12-03T09:00:00"}`, wantErr: "offset"},
		{body: `{"key":"k","expires_at":1800000000}`, wantErr: "expires_at must be an RFC 3339 time"},
		{body: `{"key":"k"}`, created: time.UnixMilli(-1), wantErr: "timestamp"},
		{body: `{"key":"k"}`, created: created.AddDate(0, 1, 0), wantErr: "timestamp"},
	} {
		r := record{body: []byte(tc.body), headerKey: tc.header, created: cmp.Or(tc.created, created)}
		var got []byte
		m, err := r.toMessage(created.Add(time.Minute), Config{MaxAge: time.Hour})
		if err == nil {
			got = m.fields.encode()
		}
		if (err != nil) != (tc.wantErr != "") || !strings.Contains(string(got), tc.want) || err != nil && !strings.Contains(err.Error(), tc.wantErr) {
			t.Errorf("%.100q: got %s, %v; want %s%s", tc.body, got, err, tc.want, tc.wantErr)
		}
	}
}

func TestRecord_KeepLifetimes(t *testing.T) {
	t.Parallel()
	created := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	const (
		limit      = "2026-12-02T09:00:00Z"
		plain      = `{"key":"k"}`
		longLived  = `{"key":"k","expires_at":"2026-12-04T09:00:00Z"}`
		shortLived = `{"key":"k","expires_at":"2026-12-01T10:00:00Z"}`
		scheduled  = `{"key":"k","send_at":"2026-12-03T09:00:00Z"}`
	)
	for name, tc := range map[string]struct {
		body          string
		age           time.Duration
		wantExpiresAt string
	}{
		"new":                     {plain, 0, ""},
		"nearly too old":          {plain, 24*time.Hour - time.Second, ""},
		"too old":                 {plain, 24 * time.Hour, limit},
		"new with a late expiry":  {longLived, 0, "2026-12-04T09:00:00Z"},
		"old with a late expiry":  {longLived, 25 * time.Hour, limit},
		"old with a short expiry": {shortLived, 25 * time.Hour, "2026-12-01T10:00:00Z"},
		"scheduled":               {scheduled, 50 * time.Hour, ""},
		"scheduled and too old":   {scheduled, 72 * time.Hour, "2026-12-04T09:00:00Z"},
	} {
		r := record{body: []byte(tc.body), created: created}
		m, err := r.toMessage(created.Add(tc.age), Config{MaxAge: 24 * time.Hour, KeepLifetimes: true})
		check(t, err)
		if got := m.fields.stringField("expires_at"); got != tc.wantExpiresAt {
			t.Errorf("%s: got expires_at %q, want %q", name, got, tc.wantExpiresAt)
		}
		if m.expires.IsZero() {
			t.Errorf("%s: a rejected record would be retried forever", name)
		}
	}
}

func TestRecord_UnsetAndDistantExpiry(t *testing.T) {
	t.Parallel()
	created := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	const (
		maxAge  = 24 * time.Hour
		limit   = `"2026-12-02T09:00:00Z"`
		omitted = ""
	)
	for written, wantIfNew := range map[string]string{
		"":                                  omitted,
		"0001-01-01T00:00:00Z":              omitted,
		"9999-12-31T23:59:59.9999999+00:00": omitted,
		"9999-12-31T23:59:59-08:00":         omitted,
		"2199-12-31T23:00:00-01:00":         omitted,
		"2200-01-01T00:59:59+01:00":         `"2199-12-31T23:59:59Z"`,

		"Fri Dec 04 2026 10:00:00 GMT+0100 (Central European Standard Time)": `"2026-12-04T09:00:00Z"`,
	} {
		for name, tc := range map[string]struct {
			age           time.Duration
			keepLifetimes bool
			want          string
		}{
			"new":               {0, true, wantIfNew},
			"too old":           {maxAge, true, limit},
			"explicit -max-age": {0, false, limit},
		} {
			r := record{body: []byte(`{"key":"k","expires_at":"` + written + `"}`), created: created}
			m, err := r.toMessage(created.Add(tc.age), Config{MaxAge: maxAge, KeepLifetimes: tc.keepLifetimes})
			check(t, err)
			if got := string(m.fields["expires_at"]); got != tc.want {
				t.Errorf("%q, %s: got expires_at %#q, want %#q", written, name, got, tc.want)
			}
			if got := m.expires.Sub(created); got != maxAge {
				t.Errorf("%q, %s: retries end after %s, want %s", written, name, got, maxAge)
			}
		}
	}
}

func TestVerdictForResult(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		err            error
		fresh, expired state
		pause          time.Duration
	}{
		{nil, accepted, accepted, 0},
		{&client.Error{Status: 400, Code: "invalid"}, dead, dead, 0},
		{&client.Error{Status: 413, Code: "payload_too_large"}, dead, dead, 0},
		{&client.Error{Status: 422, Code: "key_reused"}, dead, dead, 0},
		{&client.Error{Status: 400, Code: "unknown_type"}, pending, dead, 0},
		{&client.Error{Status: 400, Code: "unknown_field"}, pending, dead, 0},
		{&client.Error{Status: 400, Code: "unsupported_field"}, pending, dead, 0},
		{&client.Error{Status: 400, Code: "invalid", Field: "home"}, pending, dead, 0},
		{&client.Error{Status: 403, Code: "forbidden"}, pending, dead, 0},
		{&client.Error{Status: 421, Code: "wrong_region"}, pending, dead, 0},
		{&client.Error{Status: 429, Code: "rate_limited", RetryAfter: time.Minute}, pending, pending, time.Minute},
		{&client.Error{Status: 503, WholeBatch: true, RetryAfter: 20 * time.Second}, pending, pending, 20 * time.Second},
		{&client.Error{Status: 503, WholeBatch: true, RetryAfter: time.Hour}, pending, pending, time.Minute},
		{&client.Error{Status: 503, Code: "ledger_unavailable"}, pending, pending, failurePause},
		{&client.Error{Status: 400, Code: "invalid", WholeBatch: true}, pending, pending, failurePause},
		{errors.Join(client.ErrMaybeStored, &client.Error{Status: 400}), pending, pending, failurePause},
		{errors.Join(errBlocked, &client.Error{Status: 403, WholeBatch: true}), pending, dead, 0},
		{io.EOF, pending, pending, failurePause},
	} {
		result := client.Result{Err: tc.err}
		fresh, expired, pause := verdictForResult(result, 0, false).state, verdictForResult(result, 0, true).state, pauseAfterBatch([]client.Result{result})
		if fresh != tc.fresh || expired != tc.expired || pause != tc.pause {
			t.Errorf("%v: got %s, %s once expired, pause %s; want %s, %s, %s", tc.err, fresh, expired, pause, tc.fresh, tc.expired, tc.pause)
		}
	}
}
