package cell

import "testing"

func TestCalendarOf_LocaleSpellings(t *testing.T) {
	for _, locale := range []string{"fa", "fa-IR", "fa_IR", "fa.UTF-8", "fa@calendar=persian"} {
		if got := calendarOf("1405-10-13", locale); got != hijri {
			t.Errorf("%s: got the calendar %d, want hijri", locale, got)
		}
	}
}
