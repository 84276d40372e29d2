package timestamp

import (
	"fmt"
	"math"
	"time"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// leadingDays captures the sign, the number of days and the remaining units.
var leadingDays = lazyregexp.New(`^([+-]?)(\d+(?:\.\d*)?|\.\d+)d([\d.].*[a-z])?$`)

// ParseDuration is like time.ParseDuration, but also accepts a leading number of 24-hour
// days, as in "7d" or "1d12h".
func ParseDuration(s string) (time.Duration, error) {
	m := leadingDays.FindStringSubmatch(s)
	if m == nil {
		return time.ParseDuration(s)
	}
	asHours, err := time.ParseDuration(m[2] + "h")
	rest, restErr := time.ParseDuration("0s" + m[3])
	if err != nil || restErr != nil || asHours > (math.MaxInt64-rest)/24 {
		return 0, fmt.Errorf("invalid duration %q", s)
	}
	if m[1] == "-" {
		return -24*asHours - rest, nil
	}
	return 24*asHours + rest, nil
}
