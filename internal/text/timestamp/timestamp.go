// Package timestamp parses timestamps, time zones and durations as databases, devices and
// people write them. Errors never quote a timestamp, which could be secret.
package timestamp

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/spelling"
)

// ErrNoOffset is returned for a valid date and time that has no UTC offset.
var ErrNoOffset = errors.New("invalid time: must be RFC 3339 with a UTC offset")

// errInvalid has the same text as ErrNoOffset, because the remedy is the same.
var errInvalid = errors.New(ErrNoOffset.Error())

var (
	// isoForm captures the date, the hour and minute, the seconds, and the rest.
	isoForm = lazyregexp.New(`^(\d{4}-\d\d-\d\d)[Tt ](\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?(.*)$`)
	// offsetForm captures the sign, hours and minutes of an offset. A zone name may follow,
	// as in Go (+0100 CET), JavaScript (+0100 (CET)) and Java (+01:00[Europe/Paris]). The
	// sign may be a space, which is how an unescaped + in a URL query is decoded.
	offsetForm = lazyregexp.New(`^(?i)(?: ?(?:Z|UTC|GMT)|(?: ?(?:UTC|GMT)?([+-])| )(\d\d)(?::?(\d\d))?)(?:\[[\w/+:-]+\]| \([^()]+\))?$|^ ([+-])(\d\d)(\d\d) (?:[A-Z]{3,5}|[+-]\d+)$`)
	// wordForm captures the date and time of RFC 2822 or of JavaScript's Date, and the rest.
	wordForm = lazyregexp.New(`^(?:[A-Z][a-z]{2},? )?((?:\d\d? [A-Z][a-z]{2}|[A-Z][a-z]{2} \d\d) \d{4} \d\d?:\d\d:\d\d(?:\.\d+)?)(.*)$`)
)

// Parse parses a timestamp that identifies one instant: RFC 3339, its variants in SQL
// databases and programming languages, or RFC 2822. It rejects zone abbreviations other
// than UTC and GMT, because names such as CST and IST are ambiguous.
func Parse(s string) (time.Time, error) { return ParseIn(s, nil) }

// ParseIn is like Parse, but a timestamp without an offset is in zone, unless that is nil.
func ParseIn(s string, zone *time.Location) (time.Time, error) {
	layout, local, suffix := splitOffsetSuffix(spelling.Trim(s))
	_, err := time.Parse(layout, local)
	switch {
	case layout == "" || err != nil:
		return time.Time{}, errInvalid
	case suffix == "" && zone == nil:
		return time.Time{}, ErrNoOffset
	case suffix == "":
		return time.ParseInLocation(layout, local, zone)
	}
	m := offsetForm.FindStringSubmatch(suffix)
	if m == nil {
		return time.Time{}, errInvalid
	}
	offset := "Z"
	if hours := m[2] + m[5]; hours != "" {
		offset = cmp.Or(m[1], m[4], "+") + hours + ":" + cmp.Or(m[3], m[6], "00")
	}
	t, err := time.Parse(layout+"Z07:00", local+offset)
	if err != nil {
		return time.Time{}, errInvalid
	}
	return t, nil
}

// Advice explains how to fix a value for which Parse returned err. The text follows the name of the field or flag.
func Advice(err error) string {
	if errors.Is(err, ErrNoOffset) {
		return "must have a UTC offset; add Z for UTC, as in 2026-12-01T09:00:00Z, or the local offset, as in 2026-12-01T09:00:00+01:00"
	}
	return "must be a time such as 2026-12-01T09:00:00Z (RFC 3339)"
}

// splitOffsetSuffix separates the date and time from the offset that follows them. layout is empty if
// s has no known form.
func splitOffsetSuffix(s string) (layout, local, suffix string) {
	if m := isoForm.FindStringSubmatch(s); m != nil {
		return time.DateTime, m[1] + " " + m[2] + cmp.Or(m[3], ":00"), m[4]
	}
	m := wordForm.FindStringSubmatch(s)
	switch {
	case m == nil:
		return "", "", ""
	case strings.ContainsAny(m[1][:1], "0123456789"):
		return "2 Jan 2006 15:04:05", m[1], m[2]
	default:
		return "Jan 2 2006 15:04:05", m[1], m[2]
	}
}
