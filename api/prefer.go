package api

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// parsePreferWait returns the wait requested by the Prefer header (RFC 7240 section 4.3), limited
// to calls.MaxWait. As the RFC requires, only the first wait counts, and an invalid one is ignored.
func parsePreferWait(hd http.Header) (time.Duration, bool) {
	for _, line := range hd.Values("Prefer") {
		for pref := range strings.SplitSeq(line, ",") {
			pref, _, _ = strings.Cut(pref, ";")
			name, value, _ := strings.Cut(pref, "=")
			if !strings.EqualFold(strings.TrimSpace(name), "wait") {
				continue
			}
			value = strings.Trim(strings.TrimSpace(value), `"`)
			n, err := strconv.ParseUint(value, 10, 31)
			if err != nil {
				return 0, false
			}
			return min(time.Duration(n)*time.Second, calls.MaxWait), true
		}
	}
	return 0, false
}
