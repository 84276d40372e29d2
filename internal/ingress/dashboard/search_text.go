package dashboard

import (
	"net/mail"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// This file looks up the text of the search box, which can be a recipient ID, an address or an idempotency key.

// pushToken matches the device tokens of APNs, Expo and FCM.
var pushToken = lazyregexp.New(`^(?:[0-9A-Fa-f]{64,}|Expo(?:nent)?PushToken\[.+\]|[\w-]+:APA91[\w-]+|[\w:-]{100,})$`)

// resemblesAddress reports whether text may be an email address, a phone number or a URL.
func resemblesAddress(text string) bool {
	return addressPattern.MatchString(text) || strings.Contains(text, "://")
}

// withoutDisplayName returns the address in text such as "Ann <ann@example.com>", which mail programs copy. It returns
// any other text unchanged.
func withoutDisplayName(text string) string {
	// The name is not parsed, because mail programs omit the quotes that a comma in it requires.
	start := strings.LastIndex(text, "<")
	if start < 0 {
		return text
	}
	if parsed, err := mail.ParseAddress(text[start:]); err == nil {
		return parsed.Address
	}
	return text
}

// searchUntilFound returns the first page that has a match, if any. A search can stop at its row limit without one.
func (d *Dashboard) searchUntilFound(v *request, s notifier.Search) (found calls.SearchResult, err error) {
	for {
		found, err = d.calls.SearchAnyReason(v.Context(), v.who, found.Next, s)
		if err != nil || len(found.Notifications) > 0 || found.Next == "" {
			return found, err
		}
	}
}

// matches is a page of search results.
type matches struct {
	calls.SearchResult
	// invalidAddress explains why the recipient could not also be searched for as an address.
	invalidAddress string
}

// searchNotifications returns a page of matches. A recipient that looks like an address also matches addresses. No other
// recipient does, because a search by address must scan the notifications that are not indexed yet.
func (d *Dashboard) searchNotifications(v *request, s notifier.Search, cursor string) (matches, error) {
	s.Limit = pageSize
	found, err := d.calls.Search(v.Context(), v.who, cursor, s)
	if err != nil || s.Address != "" {
		return matches{SearchResult: found}, err
	}
	// A hash that is used as a recipient ID looks like a token too.
	mayBeToken := pushToken.MatchString(s.Recipient) && len(found.Notifications) == 0
	if !mayBeToken && !resemblesAddress(s.Recipient) {
		return matches{SearchResult: found}, nil
	}
	s.Address = withoutDisplayName(s.Recipient)
	s.Recipient = ""
	more, err := d.calls.Search(v.Context(), v.who, cursor, s)
	if err == nil {
		return matches{SearchResult: mergePages(found, more)}, nil
	}
	// A recipient ID such as gid://shop/Customer/42 resembles an address without being one.
	if invalid := calls.PublicError(err); invalid.Field == "address" {
		return matches{found, invalid.Message}, nil
	}
	return matches{}, err
}

// mergePages merges two pages of search results, newest first. It stops at the newer of their cursors, and leaves older
// matches for the next page.
func mergePages(a, b calls.SearchResult) calls.SearchResult {
	newestFirst := func(a, b notifier.ID) int { return slices.Compare(b[:], a[:]) }
	end, _ := notifier.ParseID(a.Next) // the last page has no cursor, which gives the zero (oldest) ID
	if other, _ := notifier.ParseID(b.Next); newestFirst(other, end) < 0 {
		end, a.Next = other, b.Next
	}
	all := slices.Concat(a.Notifications, b.Notifications)
	all = slices.DeleteFunc(all, func(n *notifier.Notification) bool { return newestFirst(n.ID, end) > 0 })
	slices.SortFunc(all, func(a, b *notifier.Notification) int { return newestFirst(a.ID, b.ID) })
	a.Notifications = slices.CompactFunc(all, func(a, b *notifier.Notification) bool { return a.ID == b.ID })
	return a
}

// keyMatches holds the notification and the fan-out that have an idempotency key. Either may be absent.
type keyMatches struct {
	notification *notifier.Notification
	fanoutPath   string
}

// findByKey looks up the search text as an idempotency key, on the first page only.
func (d *Dashboard) findByKey(v *request, q url.Values) (found keyMatches, err error) {
	key := q.Get("q")
	if q.Get("cursor") != "" || notifier.CheckKey(key) != nil {
		return found, nil
	}
	if found.notification, err = d.calls.ByKey(v.Context(), v.who, key); err != nil {
		return found, err
	}
	f, err := d.calls.FanoutByKey(v.Context(), v.who, key)
	if f != nil {
		found.fanoutPath = link(fanoutsPath, "id", f.ID)
	}
	return found, err
}

// onlyPath returns the page of the only match, or "" if there are none or two.
func (k keyMatches) onlyPath() string {
	switch {
	case k.notification == nil:
		return k.fanoutPath
	case k.fanoutPath == "":
		return notificationPath + k.notification.ID.String()
	}
	return ""
}

// prependTo puts the notification at the start of a list that lacks it.
func (k keyMatches) prependTo(list []*notifier.Notification) []*notifier.Notification {
	isMatch := func(n *notifier.Notification) bool { return n.ID == k.notification.ID }
	if k.notification == nil || slices.ContainsFunc(list, isMatch) {
		return list
	}
	return slices.Insert(list, 0, k.notification)
}
