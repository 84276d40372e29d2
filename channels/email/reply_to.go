package email

import (
	"fmt"
	"net/mail"
	"slices"
	"strings"
)

// setReplyAddresses stores a rendered reply_to that has several addresses.
func (c *content) setReplyAddresses(list []any) error {
	for _, item := range list {
		switch address, isString := item.(string); {
		case !isString:
			return templateError("reply_to", fmt.Sprintf("each address must be a string, got %T", item))
		case c.ReplyTo == "":
			c.ReplyTo = address
		default:
			c.MoreReplyTo = append(c.MoreReplyTo, address)
		}
	}
	return nil
}

// replyAddresses parses the reply addresses. It omits a repeated one, which SendGrid would reject.
func (c *content) replyAddresses() (list []*mail.Address, err error) {
	if c.ReplyTo == "" {
		return nil, nil
	}
	for _, s := range append([]string{c.ReplyTo}, c.MoreReplyTo...) {
		a, err := parseMailbox(s)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(list, func(earlier *mail.Address) bool { return strings.EqualFold(earlier.Address, a.Address) }) {
			list = append(list, a)
		}
	}
	return list, nil
}

// fillNames applies fillName to each address.
func (t unsubscribeToken) fillNames(list []*mail.Address) (filled []*mail.Address) {
	for _, a := range list {
		filled = append(filled, t.fillName(a))
	}
	return filled
}

// formatMailboxes applies formatMailbox to each address.
func formatMailboxes(list []*mail.Address) (formatted []string) {
	for _, a := range list {
		formatted = append(formatted, formatMailbox(a))
	}
	return formatted
}
