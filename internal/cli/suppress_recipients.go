package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/text/shell"
)

// reportRecipientSuppressions reports the suppressions that apply to f.Address through a recipient ID. It prints no
// suppression IDs, because scripts remove the ones that they find in the output. listed is the number of suppressions of
// the address itself.
func (c *client) reportRecipientSuppressions(ctx context.Context, w io.Writer, f notifier.SuppressionFilter, listed int) {
	lookup := calls.RecipientLookup{
		Search: func(cursor string, s notifier.Search) (calls.SearchResult, error) {
			return c.searchByAddress(ctx, cursor, s)
		},
		List: func(f notifier.SuppressionFilter) ([]notifier.Suppression, string, error) {
			return c.listByRecipient(ctx, f)
		},
	}
	list, complete, err := lookup.Find(f)
	for _, s := range list {
		state := "is suppressed"
		args := []string{"-recipient", s.Recipient}
		if f.Ended {
			state = "was suppressed"
			args = append(args, "-ended")
		}
		fmt.Fprintln(w, phrase.Printable(fmt.Sprintf("warning: the recipient %s has used this address, and %s by ID (%s); for details, run: notifier suppressions %s%s",
			s.Recipient, state, s.Cause, shell.Words(args...), c.serverArgument())))
	}
	switch {
	case err != nil:
		fmt.Fprintf(w, "warning: could not check for suppressions by recipient ID, so also search with -recipient: %s\n", errorLine(err))
	case !complete && listed+len(list) == 0:
		fmt.Fprintln(w, "warning: a suppression by recipient ID may still block this address, so also search with -recipient")
	}
}

// searchByAddress returns one page of the notifications to s.Address.
func (c *client) searchByAddress(ctx context.Context, cursor string, s notifier.Search) (calls.SearchResult, error) {
	var page struct {
		Notifications []*notifier.Notification `json:"notifications"`
		NextCursor    string                   `json:"next_cursor"`
	}
	err := c.getPage(ctx, "/v1/notifications", &page, map[string]string{
		"address": s.Address,
		"channel": string(s.Channel),
		"since":   s.Since.UTC().Format(time.RFC3339),
		"limit":   strconv.Itoa(s.Limit),
		"cursor":  cursor,
	})
	return calls.SearchResult{Notifications: page.Notifications, Next: page.NextCursor}, err
}

// listByRecipient returns the first page of f.Recipient's suppressions.
func (c *client) listByRecipient(ctx context.Context, f notifier.SuppressionFilter) (list []notifier.Suppression, next string, err error) {
	var page struct {
		Suppressions []notifier.Suppression `json:"suppressions"`
		NextCursor   string                 `json:"next_cursor"`
	}
	err = c.getPage(ctx, "/v1/suppressions", &page, map[string]string{
		"recipient": f.Recipient,
		"channel":   string(f.Channel),
		"type":      f.Type,
		"cause":     string(f.Cause),
		"ended":     strconv.FormatBool(f.Ended),
		"limit":     strconv.Itoa(f.Limit),
	})
	return page.Suppressions, page.NextCursor, err
}

// getPage requests a list with the parameters that are not empty, and decodes the response into page.
func (c *client) getPage(ctx context.Context, path string, page any, parameters map[string]string) error {
	query := url.Values{}
	for name, value := range parameters {
		if value != "" {
			query.Set(name, value)
		}
	}
	got, err := c.call(ctx, http.MethodGet, path+"?"+query.Encode(), nil, nil, 0)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(got.Body, page); err != nil {
		return fmt.Errorf("parse the response of %s: %w", path, err)
	}
	return nil
}
