package cell

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/localize"
)

// Persian, Arabic and Thai spreadsheets write dates in their own calendars, in the same form as Gregorian ones. They
// are not converted, because the Hijri calendar has several variants, and readers may expect the year as written. A
// template can print their numbers, but nothing that it would derive from the Gregorian calendar.

var (
	errHijriDate       = errors.New("the year is from the Persian or Hijri calendar, so the month name, weekday or local time would be wrong; export Gregorian dates, or print the cell without formatting it")
	errBuddhistWeekday = errors.New("the year is from the Buddhist calendar, so the weekday would be wrong; export Gregorian dates, or use a style without a weekday")
	errCalendarDay     = errors.New("the year is from the Persian, Hijri or Buddhist calendar, and the day cannot be read as a Gregorian date; export Gregorian dates")
)

type calendar uint8

const (
	gregorian calendar = iota
	// hijri is the solar Hijri (Persian) or the lunar Hijri calendar. Their years are too close to tell apart.
	hijri
	// buddhist has the Gregorian months and days, and adds 543 to the year.
	buddhist
)

// calendarOf infers the calendar from a date that starts with its year, and from the file's locale. Each range of years
// covers living people's birthdays and decades ahead, and is centuries away from the Gregorian present.
func calendarOf(date, locale string) calendar {
	digits, _, _ := strings.Cut(date, "-")
	year, _ := strconv.Atoi(digits) // other text yields 0
	if end := strings.IndexAny(locale, "-_.@"); end >= 0 {
		locale = locale[:end]
	}
	switch strings.ToLower(locale) {
	case "fa", "ar":
		if year >= 1300 && year < 1500 {
			return hijri
		}
	case "th":
		if year >= 2400 && year < 2700 {
			return buddhist
		}
	}
	return gregorian
}

// CheckDateStyle returns an error if a result of Date is in the calendar of the file's locale, and f would misprint it
// in a style. That depends on the recipient: the medium style has a month name in English, but not in Arabic.
func CheckDateStyle(date, fileLocale string, f *localize.Formatter, style string) error {
	switch calendarOf(date, fileLocale) {
	case hijri:
		if printsMonthName(f, style) || printsWeekday(f, style) {
			return errHijriDate
		}
	case buddhist:
		if printsWeekday(f, style) {
			return errBuddhistWeekday
		}
	case gregorian:
	}
	return CheckTimestamp(date, fileLocale)
}

// CheckTimestamp returns an error if a result of Date has a time of day and a Hijri year. Converting it to the
// recipient's time zone would apply the zone's offset of the 15th century, and the Gregorian lengths of the months.
func CheckTimestamp(date, fileLocale string) error {
	if len(date) > len(time.DateOnly) && calendarOf(date, fileLocale) == hijri {
		return errHijriDate
	}
	return nil
}

func printsMonthName(f *localize.Formatter, style string) bool {
	sample, _ := f.Date("2000-11-23", style)
	return !strings.Contains(sample, "11")
}

// printsWeekday compares a date with the same day of the next year, which is another day of the week.
func printsWeekday(f *localize.Formatter, style string) bool {
	thursday, _ := f.Date("2000-11-23", style)
	friday, _ := f.Date("2001-11-23", style)
	return strings.Replace(thursday, "2000", "2001", 1) != friday
}
