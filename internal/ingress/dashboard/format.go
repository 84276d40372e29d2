package dashboard

import (
	"fmt"
	"net/url"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/notifier/notifier"
)

// timestamp formats a time in the zone of now, which is the browser's. It names the zone, because people quote times.
type timestamp struct{ at, now time.Time }

func newTimestamp(at, now time.Time) timestamp { return timestamp{at.In(now.Location()), now} }

// IsZero reports whether the time is unset.
func (s timestamp) IsZero() bool { return s.at.IsZero() }

// Full returns the time in UTC and RFC 3339 format, like the logs.
func (s timestamp) Full() string { return s.at.UTC().Format(time.RFC3339) }

// Clock returns the time of day, with the date unless it is today.
func (s timestamp) Clock() string {
	if isSameDay(s.at, s.now) {
		return s.format(time.TimeOnly)
	}
	return s.Minute()
}

// ClockWithoutZone is Clock for a page that names the zone elsewhere.
func (s timestamp) ClockWithoutZone() string { return strings.TrimSuffix(s.Clock(), " "+s.Zone()) }

// Zone returns the abbreviation of the time's zone, such as PST.
func (s timestamp) Zone() string { return zoneAbbreviation(s.at) }

// IsInCurrentZone reports false if daylight saving time has changed the abbreviation since.
func (s timestamp) IsInCurrentZone() bool { return s.Zone() == zoneAbbreviation(s.now) }

// Minute is Clock without the seconds.
func (s timestamp) Minute() string {
	switch {
	case isSameDay(s.at, s.now):
		return s.format("15:04")
	case s.at.Year() == s.now.Year():
		return s.format("2 Jan 15:04")
	}
	return s.format("2 Jan 2006 15:04")
}

// Until formats the range from s to end, without repeating a date or zone that they share.
func (s timestamp) Until(end time.Time) string {
	last := newTimestamp(end, s.at)
	return strings.TrimSuffix(s.Minute(), " "+zoneAbbreviation(last.at)) + " – " + last.Minute()
}

func (s timestamp) format(layout string) string {
	return s.at.Format(layout) + " " + zoneAbbreviation(s.at)
}

func isSameDay(a, b time.Time) bool { return a.Format(time.DateOnly) == b.Format(time.DateOnly) }

// Age returns the time elapsed since s.
func (s timestamp) Age() string { return formatRoundedDuration(s.now.Sub(s.at)) }

// formatRoundedDuration formats a duration in its largest unit.
func formatRoundedDuration(d time.Duration) string {
	switch {
	case d < time.Second:
		return "1 s"
	case d < time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
}

// formatDuration formats a configured duration exactly.
func formatDuration(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day && d%day == 0 {
		return fmt.Sprintf("%d days", d/day)
	}
	var parts []string
	for _, unit := range []struct {
		of   time.Duration
		name string
	}{{time.Hour, "h"}, {time.Minute, "min"}, {time.Second, "s"}, {time.Millisecond, "ms"}} {
		if n := d / unit.of; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, unit.name))
			d -= n * unit.of
		}
	}
	if len(parts) == 0 {
		return "0 s"
	}
	return strings.Join(parts, " ")
}

// formatCount formats n with thousands separators.
func formatCount(n int64) string {
	digits := fmt.Sprint(n)
	for at := len(digits) - 3; at > 0 && digits[at-1] != '-'; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}

// formatDeliveryCount formats a count of deliveries, such as "3 receipt deliveries". kind may be empty.
func formatDeliveryCount(n int64, kind string) string {
	return strings.TrimSpace(formatCount(n)+" "+kind) + " " + plural(n, "delivery", "deliveries")
}

func plural(n int64, one, other string) string {
	if n == 1 {
		return one
	}
	return other
}

// joinNames formats a list such as "a, b and c".
func joinNames(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// link returns path with a query of alternating names and values. It omits empty values.
func link(path string, params ...string) string {
	q := url.Values{}
	for i := 0; i+1 < len(params); i += 2 {
		if params[i+1] != "" {
			q.Set(params[i], params[i+1])
		}
	}
	return strings.TrimSuffix(path+"?"+q.Encode(), "?")
}

// formatSentence capitalizes s and ends it with a period.
func formatSentence(s string) string {
	if s == "" {
		return ""
	}
	first, size := utf8.DecodeRuneInString(s)
	s = string(unicode.ToUpper(first)) + s[size:]
	if strings.ContainsAny(s[len(s)-1:], ".?!") {
		return s
	}
	return s + "."
}

// stateClass returns the CSS class that colors a state.
func stateClass(s notifier.State) string {
	switch s {
	case notifier.StatePending, notifier.StateSending:
		return "wait"
	case notifier.StateSent, notifier.StateDelivered:
		return "good"
	case notifier.StateUnknown, stateUnconfirmed:
		return "doubt"
	case notifier.StateRejected, notifier.StateExpired, notifier.StateDead:
		return "bad"
	case notifier.StateSuppressed, notifier.StateCancelled:
	}
	return "quiet"
}
