package dashboard

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
)

const (
	// minRejections keeps an occasional bad request from raising an alert.
	minRejections = 10
	// rejectionSample is how many of a type's latest requests are judged, rounded up to whole minutes.
	rejectionSample = 2 * minRejections
	// rejectionMaxAge ends the alert if the application stops sending the type.
	rejectionMaxAge = 15 * time.Minute
)

// rejectionFixes holds the usual fix for an error that affects most requests of a type.
var rejectionFixes = map[notifier.Code]string{
	notifier.CodeDataMissing:    "Make the application's variables match the policy's data",
	notifier.CodeUnknownField:   "Make the application's fields and variables match the API and the policy's data",
	notifier.CodeUnknownType:    "Correct the application's type, or add its policy and reload",
	notifier.CodeTemplateFailed: `Test the template with "notifier render" and the application's data`,
	notifier.CodeNoAddress:      "Send an address for one of the policy's channels",
	notifier.CodeKeyRequired:    "Send an idempotency key",
	notifier.CodeForbidden:      "Check the scopes and types of the application's API key",
}

// rejectionAlerts reports the types whose requests are mostly rejected. Such requests leave no notification to find.
func (d *Dashboard) rejectionAlerts(v *request) (all []alert) {
	tallies, err := d.loadTallies(v, lastHour)
	if d.sectionError(v, err) != "" {
		return []alert{failedCheckAlert("Rejected requests could not be counted")}
	}
	byType := map[string][]ledger.Tally{}
	for _, t := range tallies {
		if judgeTally(t) != ignoredRequest && v.who.RequireType(t.Type) == nil {
			byType[t.Type] = append(byType[t.Type], t)
		}
	}
	for _, typ := range slices.Sorted(maps.Keys(byType)) {
		latest, failing := judgeRequests(byType[typ], v.now)
		if !failing {
			continue
		}
		code := notifier.Code(latest.TopRejection())
		count := fmt.Sprintf("%d of the last %d requests for %s", latest.Rejected, latest.Rejected+latest.Notifications, typ)
		if d.policy(typ) == nil {
			count = fmt.Sprintf("%d recent requests without a known type", latest.Rejected)
		}
		text := fmt.Sprintf(`%s were rejected, %s. For details, search the log for "request rejected".`, count, explainRejections(code))
		all = append(all, newAlert(blocking, text, "View policies", policiesPath))
	}
	return all
}

// explainRejections states the consequence and the usual fix of rejections whose most frequent error is code.
func explainRejections(code notifier.Code) string {
	if code == notifier.CodeKeyReused {
		// Only the application knows which case applies. In the first, new keys would send duplicates.
		return "most often with key_reused. If a job was rerun with changed data, nothing is lost. " +
			"If different messages share an idempotency key, only the first was accepted"
	}
	return fmt.Sprintf("most often with %s, and will not be sent unless they are retried. %s",
		code, cmp.Or(rejectionFixes[code], "Correct the application's requests"))
}

// requestResult is what a request shows about the loss of messages.
type requestResult int

const (
	ignoredRequest requestResult = iota
	storedRequest                // its notification exists, even if an earlier request created it
	lostRequest
)

// judgeTally returns the result of the requests that t counts.
func judgeTally(t ledger.Tally) requestResult {
	if t.Metric == tally.Notifications || t.Metric == tally.Replays {
		return storedRequest
	}
	if t.Metric != tally.RejectedRequests {
		return ignoredRequest
	}
	switch notifier.Code(t.Reason) {
	case tally.MemberConflict: // the fan-out was rerun after its data had changed
		return storedRequest
	case notifier.CodeRateLimited, notifier.CodeWrongRegion, tally.TooEarly: // clients and the relay retry these
		return ignoredRequest
	case notifier.CodeStateConflict: // the fan-out was cancelled or has closed
		return ignoredRequest
	default:
		return lostRequest
	}
}

// judgeRequests sums the latest of one type's requests, and reports whether most were lost. It sorts tallies.
func judgeRequests(tallies []ledger.Tally, now time.Time) (latest figures, failing bool) {
	slices.SortFunc(tallies, func(a, b ledger.Tally) int { return b.From.Compare(a.From) })
	recent := false
	for i, t := range tallies {
		if latest.Rejected+latest.Notifications >= rejectionSample && t.From.Before(tallies[i-1].From) {
			break
		}
		if judgeTally(t) == storedRequest {
			latest.Notifications += t.Count
			continue
		}
		latest.add(&t)
		recent = recent || now.Sub(t.From) <= rejectionMaxAge
	}
	// A tie is not a failure, because correcting and repeating every rejected request produces one.
	return latest, recent && latest.Rejected >= minRejections && latest.Rejected > latest.Notifications
}
