package timestamp

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // minimal container images have no time zone database

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// Zone returns the time zone with the given IANA name or UTC offset.
func Zone(name string) (*time.Location, error) {
	if zone, ok := NamedZone(name); ok {
		return zone, nil
	}
	if minutes, ok := Offset(name); ok {
		sign, size := '+', minutes
		if minutes < 0 {
			sign, size = '-', -minutes
		}
		return time.FixedZone(fmt.Sprintf("GMT%c%02d:%02d", sign, size/60, size%60), minutes*60), nil
	}
	return nil, fmt.Errorf("unknown time zone %.64q; use an IANA name such as Europe/Paris or UTC, or an offset such as +05:30", name)
}

// zoneName matches the form of an IANA time zone name. It is stricter than
// time.LoadLocation, which also accepts host-specific files ("localtime", "right/UTC")
// and alternative spellings of a file path.
var zoneName = lazyregexp.New(`^[A-Z][\w+-]{0,31}(/[A-Z][\w+-]{0,31}){0,2}$`)

// zones caches locations by name, because time.LoadLocation reads a file on every call.
var zones sync.Map

// NamedZone returns the time zone with the given IANA name. It rejects names whose meaning
// depends on the host, such as "Local".
func NamedZone(name string) (*time.Location, bool) {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location), true
	}
	if name == "Local" || !zoneName.MatchString(name) {
		return nil, false
	}
	name = strings.Clone(name) // do not retain the request's buffer
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, false
	}
	zones.Store(name, zone)
	return zone, true
}

// zoneOffset matches a UTC offset. It rejects three digits, because -300 is probably a number of minutes.
var zoneOffset = lazyregexp.New(`^(?i:UTC|GMT)?([+−-])(?:(\d\d?)(?::([0-5]\d))?|(\d\d)([0-5]\d))$`)

// maxOffset is the largest UTC offset in use, in minutes.
const maxOffset = 14 * 60

// Offset returns the minutes east of UTC for a time zone such as +05:30, -0800 or GMT+2.
func Offset(name string) (minutes int, ok bool) {
	m := zoneOffset.FindStringSubmatch(name)
	if m == nil {
		return 0, name == "Z"
	}
	hours, _ := strconv.Atoi(m[2] + m[4])
	minutes, _ = strconv.Atoi(m[3] + m[5]) // zero if omitted
	if minutes += hours * 60; minutes > maxOffset {
		return 0, false
	}
	if m[1] != "+" {
		minutes = -minutes
	}
	return minutes, true
}
