package dashboard

import (
	"net/url"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Every form follows one rule: an action applies to what its page showed, and reports what it really did. A page can be
// hours old, and another tab, colleague or node may have acted since.
//
// A form therefore submits what its page showed. That is a shownSet if it acts on a list of deliveries, and the
// notification's revision if it sends another copy. The other forms name their target by its ID.
//
// A handler reports with confirmed only if it has changed something. Otherwise it uses alreadyDone or warned, or returns
// an error, which shows the form again with its input.

// confirmed returns the result of an action that did what the operator requested.
func confirmed(to, text string) result { return result{to: to, flash: flash{Text: text}} }

// warned returns the result of an action that did less than the operator may expect.
func warned(to, text string) result { return result{to: to, flash: flash{Text: text, IsWarning: true}} }

// alreadyDone returns the result of an action that an earlier request had applied. clause describes that request.
func alreadyDone(to, clause string) result { return warned(to, alreadyDonePrefix+clause+".") }

const alreadyDonePrefix = "Already done: "

// Revision returns the value of the field "revision", which the forms that send another copy submit.
func (p *notificationPage) Revision() int { return reach.Revision(p.Deliveries) }

// parseRevision returns the revision that a form's page showed. The ledger compares it in the commit that stores the copy,
// so of two concurrent forms only one succeeds.
func parseRevision(form url.Values) *int {
	revision, _ := strconv.Atoi(form.Get("revision")) // without it, only a first copy is sent
	return &revision
}

// shownSet describes the deliveries that a page counted. They can be too many to list in a form.
type shownSet struct {
	// Count is uncounted if the page showed only a lower bound.
	Count int
	// Until is just after the last of them ended or, if they are unfinished, was accepted.
	Until time.Time
}

const uncounted = -1

func newShownSet(c admin.Count, now time.Time) shownSet {
	if c.More {
		return shownSet{Count: uncounted, Until: now}
	}
	return shownSet{Count: c.Deliveries, Until: c.Latest.Add(time.Microsecond)}
}

// parseShownSet reads the fields of the template "shown".
func parseShownSet(form url.Values) (shownSet, error) {
	count, countErr := strconv.Atoi(form.Get("shown"))
	until, untilErr := time.Parse(time.RFC3339Nano, form.Get("shown_until"))
	if countErr != nil || untilErr != nil {
		return shownSet{}, invalidFieldError("", "The form is invalid. Reload the page.")
	}
	return shownSet{Count: count, Until: until}, nil
}

// check returns a conflict if count, which counts the deliveries that an action would change now, finds any that the
// page did not show. Time alone cannot detect them: a late bounce adds a delivery that ended long ago, and a scheduled
// delivery becomes due. Deliveries that have left the set are harmless, although each can hide one such addition.
//
// A set that grows constantly must not block the action, so a rejected form offers to waive the check.
func (s shownSet) check(form url.Values, count func() (admin.Count, error)) error {
	if form.Get("include_new") != "" {
		return nil
	}
	current, err := count()
	hasGrown := !current.Latest.Before(s.Until) || s.Count != uncounted && current.Deliveries > s.Count
	if err == nil && hasGrown {
		err = &notifier.Error{Code: notifier.CodeStateConflict,
			Message: "More deliveries have joined since the page was loaded, so nothing was changed. Review them, and submit the form again."}
	}
	if err != nil {
		form.Set("offers_include_new", "yes")
	}
	return err
}

// countVanished returns how many of the deliveries were gone when a bulk action looked for them. After a double click,
// the browser shows only the second response, whose action finds few or none.
func (s shownSet) countVanished(acted *notifier.Acted) int {
	if acted.Next != "" {
		return 0
	}
	return max(0, s.Count-acted.Done-acted.Already-acted.Refused-acted.Skipped)
}
