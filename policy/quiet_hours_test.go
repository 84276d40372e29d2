package policy_test

import (
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/timestamp"
	"github.com/notifier/notifier/policy"
)

const emailPolicy = "order: claim_first\nchannels: [{channel: email}]\n"

func TestQuietHours_Spellings(t *testing.T) {
	t.Parallel()
	want := notifier.QuietHours{From: 22 * 60, To: 7 * 60, Zone: "Europe/Paris"}
	versions := map[string]bool{}
	for _, text := range []string{
		`{from: "22:00", to: "07:00", zone: Europe/Paris}`,
		`{from: 22:00, to: 7:00, zone: Europe/Paris}`,
		`{from: 22:00:00, to: 07:00:00, zone: Europe/Paris, then: defer}`,
		"\n  from: 22:00\n  to: 7:00\n  zone: Europe/Paris",
	} {
		p := loadOne(t, emailPolicy+"quiet_hours: "+text)
		versions[p.Version] = true
		if got := p.QuietHoursIn(""); got != want {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
	}
	if len(versions) != 1 {
		t.Errorf("got %d policy versions, want 1", len(versions))
	}
}

func TestQuietHours_Defaults(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]notifier.QuietHours{
		"":                         {From: 22 * 60, To: 7 * 60, Zone: "Asia/Tokyo"},
		"quiet_hours: {to: 24:00}": {From: 22 * 60, Zone: "Asia/Tokyo"},
		"quiet_hours: {}":          {},
		"quiet_hours: null":        {},
	} {
		set, problems := policy.Load(fstest.MapFS{
			"_defaults.yaml": {Data: []byte("quiet_hours: {from: 22:00, to: 7:00, zone: UTC}")},
			"t.yaml":         {Data: []byte(emailPolicy + text)},
		}, ".")
		if got := set.Policy("t").QuietHoursIn("Asia/Tokyo"); got != want || len(problems) > 0 {
			t.Errorf("%q: got %+v, %v; want %+v", text, got, problems, want)
		}
	}
}

// An offset is stored as the same period in a named zone.
func TestQuietHours_Offsets(t *testing.T) {
	t.Parallel()
	p := loadOne(t, emailPolicy+"quiet_hours: {from: 22:00, to: 7:00, zone: '+09:00'}")
	for offset, name := range map[string]string{"": "Asia/Tokyo", "GMT+05:30": "Asia/Kolkata", "-0930": "Pacific/Marquesas", "+14": "Pacific/Kiritimati"} {
		got, want := p.QuietHoursIn(offset), p.QuietHoursIn(name)
		if _, ok := timestamp.NamedZone(got.Zone); !ok {
			t.Errorf("%q: got the zone %q, want a name", offset, got.Zone)
		}
		for quarter := range time.Duration(96) {
			at := time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC).Add(quarter * 15 * time.Minute)
			if !got.NextAllowed(at).Equal(want.NextAllowed(at)) {
				t.Errorf("%q at %v: got %v, want %v", offset, at, got.NextAllowed(at), want.NextAllowed(at))
			}
		}
	}
}
