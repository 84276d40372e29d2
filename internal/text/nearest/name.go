package nearest

import (
	"fmt"
	"slices"
	"strings"
)

// maxName limits the work that a client can cause with a long name.
const maxName = 128

// Hint returns the end of an error message that suggests the result of [Name], or "" if there is none.
func Hint(typed string, allowed []string) string {
	if name := Name(typed, allowed); name != "" {
		return fmt.Sprintf("; did you mean %q?", name)
	}
	return ""
}

// Name returns the allowed field, flag or value that typed probably means, or "". It prefers a name that differs only
// in case and separators, then a synonym, and then a typo.
func Name(typed string, allowed []string) string {
	if len(typed) > maxName {
		return ""
	}
	typed = fold(typed)
	folded := make([]string, len(allowed))
	for i, name := range allowed {
		folded[i] = fold(name)
	}
	for _, candidate := range slices.Concat([]string{typed}, synonyms(typed), []string{Word(typed, folded)}) {
		if i := slices.Index(folded, candidate); i >= 0 {
			return allowed[i]
		}
	}
	return ""
}

// fold gives spellings such as send_at, send-at and sendAt one form.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("_- ", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

// synonyms returns notifier's names for a name that other services use, the likeliest first. All names are folded.
func synonyms(name string) []string {
	switch name {
	case "atleastonce":
		return []string{"sendfirst"}
	case "atmostonce":
		return []string{"claimfirst"}
	case "guarantee", "delivery":
		return []string{"order"}
	case "payload", "variables", "vars", "var", "params", "context", "templatedata":
		return []string{"data"}
	case "template", "templateid", "event", "workflow":
		return []string{"type"}
	case "user", "userid", "recipientid", "subscriber", "subscriberid":
		return []string{"recipient"}
	case "email", "phone", "phonenumber", "address", "to":
		return []string{"address", "number", "to"}
	case "idempotencykey":
		return []string{"key"}
	case "scheduledat", "scheduleat", "schedule", "deliverat", "delay", "at":
		return []string{"sendat"}
	case "ttl", "expires", "expiry", "expiresin":
		return []string{"expiresafter", "expiresat"}
	case "lang", "language":
		return []string{"locale"}
	case "tz":
		return []string{"timezone"}
	case "status":
		return []string{"state"}
	case "retries", "maxretries", "attempts":
		return []string{"retry", "maxattempts"}
	case "ratelimit", "throttle":
		return []string{"caps", "maxpersecond"}
	case "body", "message", "text":
		return []string{"text", "body"}
	case "database", "db":
		return []string{"ledger"}
	case "reason":
		return []string{"why"}
	case "pagesize", "perpage":
		return []string{"limit"}
	case "page", "offset":
		return []string{"cursor"}
	}
	return nil
}
