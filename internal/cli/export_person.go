package cli

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// personDocument is the output of "export -everything".
type personDocument struct {
	Recipient           string           `json:"recipient"`
	Deliveries          []jsontext.Value `json:"deliveries"`
	Suppressions        []map[string]any `json:"suppressions"`
	RemovedSuppressions []map[string]any `json:"removed_suppressions"`
}

// exportPerson prints everything that is stored about a recipient, and the suppressions of further addresses. It prints
// nothing unless the document is complete.
func (c *client) exportPerson(ctx context.Context, p *process, recipient string, addresses []string) error {
	doc := personDocument{Recipient: recipient}
	err := c.readPages(ctx, "/v1/export", url.Values{"recipient": {recipient}, "since": {"1970-01-01T00:00:00Z"}, "limit": {exportPageSize}}, func(page *personPage) {
		doc.Deliveries = append(doc.Deliveries, page.Deliveries...)
	})
	if err != nil {
		return err
	}
	filters := []url.Values{{"recipient": {recipient}}}
	for _, address := range addresses {
		filters = append(filters, url.Values{"address": {address}})
	}
	if doc.Suppressions, err = c.readSuppressionsOf(ctx, recipient, filters, false); err != nil {
		return err
	}
	if doc.RemovedSuppressions, err = c.readSuppressionsOf(ctx, recipient, filters, true); err != nil {
		return err
	}
	if len(doc.Deliveries) == 0 {
		fmt.Fprintf(p.stderr, "warning: the recipient %q has no notifications; check the ID and the API key's tenant\n", recipient)
	}
	text, err := json.Marshal(&doc, jsontext.AllowDuplicateNames(true), jsontext.WithIndent("  "), json.Deterministic(true))
	if err != nil {
		return err
	}
	_, err = p.stdout.Write(append(text, '\n'))
	return err
}

// readSuppressionsOf returns the distinct suppressions that match any filter.
func (c *client) readSuppressionsOf(ctx context.Context, recipient string, filters []url.Values, ended bool) (all []map[string]any, err error) {
	listed := map[any]bool{}
	for _, q := range filters {
		q.Set("ended", strconv.FormatBool(ended))
		q.Set("limit", "500")
		err := c.readPages(ctx, "/v1/suppressions", q, func(page *personPage) {
			for _, s := range page.Suppressions {
				if s["delivery_recipient"] != recipient { // a shared address can be suppressed by another person's message
					delete(s, "delivery")
					delete(s, "delivery_recipient")
				}
				if !listed[s["id"]] {
					listed[s["id"]] = true
					all = append(all, s)
				}
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// personPage is a page of an export or of suppressions.
type personPage struct {
	Deliveries   []jsontext.Value `json:"deliveries"`
	Suppressions []map[string]any `json:"suppressions"`
	Next         *string          `json:"next_cursor"`
}

func (c *client) readPages(ctx context.Context, path string, q url.Values, each func(*personPage)) error {
	defer q.Del("cursor")
	for {
		a, err := c.call(ctx, http.MethodGet, path+"?"+q.Encode(), nil, nil, 0)
		if err != nil {
			return err
		}
		var page personPage
		if err := json.Unmarshal(a.Body, &page, jsontext.AllowDuplicateNames(true)); err != nil || page.Next == nil {
			return errNotExport
		}
		each(&page)
		if *page.Next == "" {
			return nil
		}
		q.Set("cursor", *page.Next)
	}
}
