package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/internal/text/localize"
)

// setFileLocale parses -file-locale.
func (u *upload) setFileLocale(locale string) error {
	if !localize.Known(locale) {
		return errors.New("must be a locale such as de-DE or en-US")
	}
	u.columns.Locale = locale
	return nil
}

// showFileLocale prints how -file-locale reads an ambiguous date and an ambiguous number. It prints nothing for a value
// that the server would reject.
func (u *upload) showFileLocale() {
	const ambiguousDate = "03/04/2026"
	if date, err := cell.Date(ambiguousDate, u.columns.Locale); err == nil {
		day, _ := time.Parse(time.DateOnly, date) // cell.Date returns this layout
		fmt.Fprintf(u.p.stderr, "%s: a date such as %s is read as %s\n", u.file.Name, ambiguousDate, day.Format("2 January 2006"))
	}
	for _, text := range []string{"2.500", "2,500"} {
		if number, err := cell.Number(text, u.columns.Locale); err == nil && number == "2.500" {
			fmt.Fprintf(u.p.stderr, "%s: a number such as %s is read as two and a half\n", u.file.Name, text)
		}
	}
}
