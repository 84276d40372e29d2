package notifier_test

import (
	"archive/zip"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/timestamp"
)

// allZones lists the time zones that ship with the Go toolchain.
func allZones(t *testing.T) (names []string) {
	t.Helper()
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	archive, err := zip.OpenReader(filepath.Join(strings.TrimSpace(string(root)), "lib", "time", "zoneinfo.zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	for _, f := range archive.File {
		names = append(names, f.Name)
	}
	return names
}

func TestQuietHours_MatchesSearchAroundTransitions(t *testing.T) {
	t.Parallel()
	for _, name := range allZones(t) {
		if _, ok := timestamp.NamedZone(name); !ok {
			t.Fatalf("%s was rejected", name)
		}
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		// Samoa skipped a whole day in December 2011. December 2040 ends a leap year that is
		// beyond the explicit transition tables.
		for _, month := range [][2]int{{2011, 12}, {2027, 1}, {2027, 7}, {2040, 12}} {
			_, transition := time.Date(month[0], time.Month(month[1]), 2, 0, 0, 0, 0, zone).ZoneBounds()
			if transition.IsZero() {
				continue
			}
			for _, period := range [][2]int{{22 * 60, 7 * 60}, {23 * 60, 150}, {90, 135}, {150, 0}} {
				checkAgainstBruteForce(t, notifier.QuietHours{From: period[0], To: period[1], Zone: name}, transition.Truncate(time.Minute))
			}
		}
	}
}

func TestQuietHours_Deadline(t *testing.T) {
	t.Parallel()
	night := notifier.QuietHours{From: 22 * 60, To: 7 * 60, Zone: "Europe/Paris"}
	skipped := notifier.QuietHours{From: 150, To: 7 * 60, Zone: "Europe/Paris"}
	for name, tc := range map[string]struct {
		quiet        notifier.QuietHours
		expiry, want string
	}{
		"no quiet hours":       {notifier.QuietHours{}, "2027-01-10T03:00:00+01:00", "2027-01-10T03:00:00+01:00"},
		"daytime":              {night, "2027-01-10T07:00:01+01:00", "2027-01-10T07:00:01+01:00"},
		"start of the period":  {night, "2027-01-09T22:00:00+01:00", "2027-01-09T22:00:00+01:00"},
		"within the period":    {night, "2027-01-10T03:04:05.6+01:00", "2027-01-09T22:00:00+01:00"},
		"end of the period":    {night, "2027-01-10T07:00:00+01:00", "2027-01-09T22:00:00+01:00"},
		"clocks go forward":    {night, "2027-03-28T06:00:00+02:00", "2027-03-27T22:00:00+01:00"},
		"clocks go back":       {night, "2027-10-31T06:00:00+01:00", "2027-10-30T22:00:00+02:00"},
		"start is skipped":     {skipped, "2027-03-28T06:00:00+02:00", "2027-03-28T03:00:00+02:00"},
		"end of the year 2040": {night, "2041-01-01T06:00:00+01:00", "2040-12-31T22:00:00+01:00"},
	} {
		expiry, _ := time.Parse(time.RFC3339, tc.expiry)
		want, err := time.Parse(time.RFC3339, tc.want)
		if got := tc.quiet.Deadline(expiry); err != nil || !got.Equal(want) {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, tc.want)
		}
	}
}

// checkAgainstBruteForce checks NextAllowed around a UTC offset change against a minute-by-minute search.
func checkAgainstBruteForce(t *testing.T, q notifier.QuietHours, transition time.Time) {
	t.Helper()
	var want time.Time
	for offset := 26 * 60; offset >= -10*60; offset-- {
		at := transition.Add(time.Duration(offset) * time.Minute)
		hour, minute, _ := at.Clock()
		m := hour*60 + minute
		quiet := q.From <= m && m < q.To
		if q.From > q.To {
			quiet = m >= q.From || m < q.To
		}
		if !quiet {
			want = at
		}
		if want.IsZero() || offset%15 != 0 {
			continue
		}
		if got := q.NextAllowed(at); !got.Equal(want) {
			t.Fatalf("%+v at %v: got %v, want %v", q, at, got, want)
		}
	}
}

func TestQuietHours_InvalidZoneIsUTC(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "Local", "localtime", "right/UTC", "Europe", "Europe//Paris", "./UTC", "+01:00", "Paris"} {
		if _, ok := timestamp.NamedZone(name); ok {
			t.Errorf("%q was accepted", name)
		}
		q := notifier.QuietHours{From: 22 * 60, To: 7 * 60, Zone: name}
		got := q.NextAllowed(time.Date(2026, 12, 1, 23, 0, 0, 0, time.UTC))
		if want := time.Date(2026, 12, 2, 7, 0, 0, 0, time.UTC); !got.Equal(want) {
			t.Errorf("%q: got %v, want %v", name, got, want)
		}
	}
}

func TestDelivery_FirstDue(t *testing.T) {
	t.Parallel()
	at := func(hour int) time.Time { return time.Date(2026, 12, 1, hour, 0, 0, 0, time.UTC) }
	night := notifier.Terms{Quiet: notifier.QuietHours{From: 22 * 60, To: 7 * 60, Zone: "UTC"}}
	for _, tc := range []struct {
		terms        notifier.Terms
		sendAt, want time.Time
		reason       notifier.Reason
	}{
		{night, at(12), at(12), notifier.ReasonDue},
		{night, at(22).Add(-1), at(22).Add(-1), notifier.ReasonScheduled},
		{night, at(22), at(31), notifier.ReasonQuietHours},
		{night, at(31).Add(-1), at(31), notifier.ReasonQuietHours},
		{night, at(47), at(48), notifier.ReasonQuietHours},
		{notifier.Terms{Hop: 2}, at(12), at(48), notifier.ReasonNextChannel},
	} {
		d := notifier.Delivery{Terms: tc.terms, SendAt: tc.sendAt, ExpiresAt: at(48)}
		if got, reason := d.FirstDue(at(12)); !got.Equal(tc.want) || reason != tc.reason {
			t.Errorf("send at %v: got %v (%s), want %v (%s)", tc.sendAt, got, reason, tc.want, tc.reason)
		}
	}
}
