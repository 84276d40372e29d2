package localize

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/bep/golocales"

	"github.com/notifier/notifier/internal/text/timestamp"
)

var errStyle = errors.New("the style must be short, medium, long or full")

// Date formats the date of an RFC 3339 timestamp in the recipient's time zone. A date
// without a time, such as 2026-03-14, is the same in every zone.
func (f *Formatter) Date(value, style string) (string, error) {
	t, err := time.Parse(time.DateOnly, value)
	if err != nil {
		t, err = f.localTime(value)
	}
	if err != nil {
		return "", err
	}
	switch c := f.calendar(); style {
	case "short":
		return complete(shortDate(c, t), c, t), nil
	case "medium":
		return complete(c.FormatDateMedium(t), c, t), nil
	case "long":
		return complete(c.FormatDateLong(t), c, t), nil
	case "full":
		return complete(c.FormatDateFull(t), c, t), nil
	}
	return "", errStyle
}

// Time formats the time of day of an RFC 3339 timestamp in the recipient's time zone.
func (f *Formatter) Time(value, style string) (string, error) {
	t, err := f.localTime(value)
	if err != nil {
		return "", err
	}
	switch c := f.calendar(); style {
	case "short":
		return complete(c.FormatTimeShort(t), c, t), nil
	case "medium":
		return complete(c.FormatTimeMedium(t), c, t), nil
	case "long":
		return complete(c.FormatTimeLong(t), c, t), nil
	case "full":
		return complete(c.FormatTimeFull(t), c, t), nil
	}
	return "", errStyle
}

func (f *Formatter) localTime(value string) (time.Time, error) {
	t, err := timestamp.Parse(value)
	if err != nil {
		return t, errors.New("the value must be a timestamp with an offset, such as 2026-03-14T09:30:00Z")
	}
	zone, err := timestamp.Zone(cmp.Or(f.zone, "UTC"))
	if err != nil {
		return t, errors.New("the time zone must be an IANA name such as Europe/Paris, or an offset such as +05:30")
	}
	return t.In(zone), nil
}

// calendar returns the date formats of the closest locale that has any.
func (f *Formatter) calendar() golocales.Translator {
	base, _, region := f.recipient.Raw()
	script, _ := f.recipient.Script()
	if c := golocales.New(base.String() + "-" + script.String() + "-" + region.String()); c != nil {
		return c // zh-HK is listed as zh-Hant-HK
	}
	for tag := f.recipient; !tag.IsRoot(); tag = tag.Parent() {
		if c := golocales.New(tag.String()); c != nil {
			return c
		}
	}
	return golocales.New(base.String())
}

// shortDate returns a numeric date with the full year. golocales always shortens the
// year, which gives ambiguous dates such as 26-03-04.
func shortDate(c golocales.Translator, t time.Time) string {
	// 96 is a leap year, and cannot be mistaken for a day or month.
	s := c.FormatDateShort(time.Date(96, t.Month(), t.Day(), 0, 0, 0, 0, time.UTC))
	return strings.Replace(s, "96", t.Format("2006"), 1)
}

// complete replaces the CLDR pattern letters that golocales leaves in its output: the
// Finnish weekday (cccc), the Thai era (G) and the Chinese period of the day (B).
func complete(s string, c golocales.Translator, t time.Time) string {
	if len(s) > 1 && s[0] == 'B' && '0' <= s[1] && s[1] <= '9' {
		return [...]string{"上午", "下午"}[t.Hour()/12] + s[1:]
	}
	s = strings.Replace(s, "cccc", c.WeekdaysWide()[t.Weekday()], 1)
	return strings.TrimSuffix(strings.Replace(s, " G ", " ", 1), " G")
}
