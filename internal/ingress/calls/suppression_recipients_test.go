package calls

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestRecipientLookup_Limits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		pages    [][]string // the recipients of each page's notifications
		found    int
		complete bool
	}{
		{"shared address after an empty page", [][]string{{}, {"a", "b", "a"}}, 2, true},
		{"erased recipient", [][]string{{""}}, 0, false},
		{"too many recipients", [][]string{strings.Fields("a b c d e f g h i j k")}, maxAddressRecipients, false},
		{"too many notifications", [][]string{slices.Repeat([]string{"a"}, maxAddressNotifications), {"b"}}, 1, false},
		{"too many pages", append(make([][]string, maxPageQueries), []string{"a"}), 0, false},
	} {
		lookup := RecipientLookup{
			Search: func(cursor string, _ notifier.Search) (page SearchResult, _ error) {
				i, _ := strconv.Atoi(cursor) // the first cursor is empty
				for _, recipient := range c.pages[i] {
					page.Notifications = append(page.Notifications, &notifier.Notification{Recipient: recipient})
				}
				if i+1 < len(c.pages) {
					page.Next = strconv.Itoa(i + 1)
				}
				return page, nil
			},
			List: func(f notifier.SuppressionFilter) ([]notifier.Suppression, string, error) {
				return []notifier.Suppression{{Recipient: f.Recipient}}, "", nil
			},
		}
		list, complete, err := lookup.Find(notifier.SuppressionFilter{Address: "ann@example.com"})
		if err != nil || len(list) != c.found || complete != c.complete {
			t.Errorf("%s: got %d, %t, %v; want %d, %t", c.name, len(list), complete, err, c.found, c.complete)
		}
	}
}
