package dashboard

import (
	"net/http"
	"time"

	zones "github.com/notifier/notifier/internal/text/timestamp"
)

// zoneCookie holds the name of the browser's time zone. dashboard.js sets it.
const zoneCookie = "notifier-zone"

// browserZone returns the time zone in which to show times, which is UTC if the browser's is unknown.
func browserZone(r *http.Request) *time.Location {
	if c, err := r.Cookie(zoneCookie); err == nil {
		if zone, ok := zones.NamedZone(c.Value); ok {
			return zone
		}
	}
	return time.UTC
}

// zoneAbbreviation names the zone of t, as in "PST", or as in "UTC+04" if it has no abbreviation.
func zoneAbbreviation(t time.Time) string {
	name := t.Format("MST")
	if name[0] == '+' || name[0] == '-' {
		return "UTC" + name
	}
	return name
}

// parseDay returns the start and end of a date in the named zone.
func parseDay(date, zoneName string) (start, end time.Time, err error) {
	zone, ok := zones.NamedZone(zoneName)
	if !ok {
		return start, end, invalidFieldError("zone", "must be a time zone such as Europe/Paris or UTC")
	}
	day, err := time.Parse(time.DateOnly, date)
	if err != nil {
		return start, end, invalidFieldError("day", "must be a date such as 2026-01-31")
	}
	return startOfDay(day, zone), startOfDay(day.AddDate(0, 0, 1), zone), nil
}

func startOfDay(day time.Time, zone *time.Location) time.Time {
	start := time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, zone)
	if start.Day() != day.Day() { // daylight saving time skips this midnight
		_, start = start.ZoneBounds()
	}
	return start
}
