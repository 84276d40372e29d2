package timestamp_test

import (
	"errors"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/text/timestamp"
)

var nine = time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)

func TestParse(t *testing.T) {
	for fraction, spellings := range map[time.Duration][]string{
		0: {
			"2026-12-01T09:00:00Z", "2026-12-01T10:00:00+01:00", "2026-12-01T10:00:00+0100", "2026-12-01T05:30-03:30",
			"2026-12-01t09:00z", "2026-12-01T9:00:00Z",
			"2026-12-01T10:00:00 01:00",               // an unescaped + in a URL
			"2026-12-01 10:00:00+01",                  // Postgres
			"2026-12-01 10:00:00.0000000 +01:00",      // SQL Server
			"2026-12-01 09:00:00 UTC",                 // BigQuery, Rails
			"2026-12-01 10:00:00 +0100",               // Ruby
			"2026-12-01 09:00:00.000 Z",               // Snowflake
			"2026-12-01 10:00:00 +0100 CET",           // Go
			"2026-12-01T10:00+01:00[Europe/Paris]",    // Java
			"Tue Dec 01 2026 10:00:00 GMT+0100 (CET)", // JavaScript
			"Tue, 01 Dec 2026 09:00:00 GMT", "Tue, 1 Dec 2026 04:00:00 -0500", "1 Dec 2026 09:00:00 +0000 (UTC)",
		},
		250 * time.Millisecond: {"2026-12-01T09:00:00,25Z", "2026-12-01 09:00:00.25+00"},
		time.Microsecond:       {" 2026-12-01T09:00:00.000001Z "},
	} {
		for _, s := range spellings {
			if got, err := timestamp.Parse(s); err != nil || !got.Equal(nine.Add(fraction)) {
				t.Errorf("%q: got %v, %v", s, got, err)
			}
		}
	}
	for _, s := range []string{"", "yesterday", "1800000000", "2026-12-01", "2026-13-01T09:00:00Z", "2026-02-30T09:00:00Z", "2026-12-01T25:00:00Z",
		"2026-12-01T09:00:00+2500", "01/12/2026 09:00 +0100", "2026-12-01 09:00:00 CST", "2026-12-01 9:00:00 PM", "2026-12-01 09:00:00 PM UTC", "2026-12-01 09:00.5Z"} {
		if got, err := timestamp.ParseIn(s, time.UTC); err == nil || errors.Is(err, timestamp.ErrNoOffset) {
			t.Errorf("%q: got %v, %v, want it invalid", s, got, err)
		}
	}
}

func TestParseIn(t *testing.T) {
	paris, _ := timestamp.NamedZone("Europe/Paris")
	for _, s := range []string{"2026-12-01T10:00:00", "2026-12-01 10:00", "Tue, 1 Dec 2026 10:00:00"} {
		if _, err := timestamp.Parse(s); !errors.Is(err, timestamp.ErrNoOffset) {
			t.Errorf("%q: got %v, want ErrNoOffset", s, err)
		}
		if got, err := timestamp.ParseIn(s, paris); err != nil || !got.Equal(nine) {
			t.Errorf("%q in Paris: got %v, %v", s, got, err)
		}
	}
}

func TestZone(t *testing.T) {
	for name, want := range map[string]string{
		"Asia/Tokyo": "18:00 JST", "Etc/GMT+5": "04:00 -05", "GMT+5": "14:00 GMT+05:00", "GMT+05:30": "14:30 GMT+05:30", "+0545": "14:45 GMT+05:45",
		"UTC−03:30": "05:30 GMT-03:30", "-08": "01:00 GMT-08:00", "Z": "09:00 GMT+00:00",
		"": "", "Local": "", "Etc/Unknown": "", "Paris": "", "-300": "", "-60": "", "+14:01": "", "+05:60": "", "05:30": "", "+5.5": "",
	} {
		got := ""
		if zone, err := timestamp.Zone(name); err == nil {
			got = nine.In(zone).Format("15:04 MST")
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for s, hours := range map[string]time.Duration{"7d": 168, "1d12h": 36, "1.5d": 36, "-1d60m": -25, "24h": 24, "0": 0} {
		if got, err := timestamp.ParseDuration(s); err != nil || got != hours*time.Hour {
			t.Errorf("%q: got %v, %v, want %dh", s, got, err, hours)
		}
	}
	for _, s := range []string{"", "d", "7", "7 d", "7days", "1d0", "1d-1h", "1d1d", "1h1d", "106752d", "106751d24h"} {
		if got, err := timestamp.ParseDuration(s); err == nil {
			t.Errorf("%q: got %v, want an error", s, got)
		}
	}
}
