package templates

import (
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/safetemplate"
	"github.com/notifier/notifier/internal/text/spelling"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

// replyToField is the only field that can have several addresses.
const replyToField = "reply_to"

// checkConstantMailbox validates a from or reply_to without actions. t is v after parsing.
func (p *parser) checkConstantMailbox(rule channeltable.TemplateField, t *safetemplate.Template, v strictyaml.Text) {
	path := []any{rule.Name}
	isInvalid := func(s string) bool { return !isMailbox(s) || spelling.SeveralMailboxes(s) }
	if rule.Name != replyToField {
		if isInvalid(v.Value) {
			p.addError(v.LineAt(1), path, `invalid email address %q: use a single address, such as "Shop <no-reply@example.com>"`, v.Value)
		}
		return
	}
	switch addresses, err := t.RenderAddresses(safetemplate.Locale{}, safetemplate.NewBudget(), nil); {
	case err != nil:
		p.addError(v.LineAt(1), path, "%v", err)
	case len(addresses) == 0 || slices.ContainsFunc(addresses, isInvalid):
		p.addError(v.LineAt(1), path, `invalid email address %q: use addresses such as "Help <help@example.com>", separated by commas`, v.Value)
	}
}

// renderReplyTo returns a list of addresses if there are several, and otherwise a string.
func (r *renderer) renderReplyTo(rule channeltable.TemplateField, l *leaf) (any, error) {
	addresses, err := l.template.RenderAddresses(r.localeFor(l), r.budget, r.data)
	if err != nil {
		return nil, r.withPosition(l, err)
	}
	list := make([]any, len(addresses))
	for i, address := range addresses {
		if list[i], err = r.finishMailbox(rule, l, address); err != nil {
			return nil, err
		}
	}
	switch len(list) {
	case 0:
		return "", nil
	case 1:
		return list[0], nil
	}
	return list, nil
}

// finishMailbox validates a mailbox that l has rendered, and returns it in the form that is stored.
func (r *renderer) finishMailbox(rule channeltable.TemplateField, l *leaf, mailbox string) (any, error) {
	if _, err := r.validateField(rule, mailbox); err != nil {
		return nil, err
	}
	return l.quoteMIMEWords(mailbox), nil
}

// valueBeforeName matches "{{.a}}, Name <address>", in which the value could be an address or a surname.
var valueBeforeName = lazyregexp.New(`(?:^|>\s*[,;])\s*\x00\s*[,;][^<@]*<`)

// lintMailbox describes an address that would become part of a display name, or returns "". literal is the field's text
// with a NUL for each action.
func lintMailbox(rule channeltable.TemplateField, literal string) string {
	switch {
	case rule.Name == replyToField:
		if valueBeforeName.MatchString(literal) {
			return "the value before the separator becomes part of the next display name; put it in < > if it is an address, or else put the name in double quotes"
		}
	case rule.Holds == channeltable.HoldsMailbox && spelling.SeveralMailboxes(strings.ReplaceAll(literal, "\x00", "@")):
		return "only the last address is used, and the others become part of its display name; use a single address"
	}
	return ""
}
