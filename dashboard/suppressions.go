package dashboard

import (
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

type suppressionsPage struct {
	Query url.Values
	Types []string
	Rows  []suppressionRow
	Pager pager
	Error string
}

type suppressionRow struct {
	notifier.Suppression
	Removable bool
}

func (d *Dashboard) showSuppressions(v *request) (result, error) {
	q := v.trimmedQuery()
	body := &suppressionsPage{Query: q, Types: d.allowedTypes(v.who)}
	out := result{page: "suppressions", title: "Suppressions", body: body}
	if d.desk.Suppressor == nil {
		body.Error = d.sectionError(v, unsupportedError("suppressions"))
		return out, nil
	}
	list, next, err := d.desk.Suppressions(v.Context(), v.who, notifier.SuppressionFilter{Address: q.Get("address"), Recipient: q.Get("recipient"),
		Channel: notifier.Channel(q.Get("channel")), Type: q.Get("type"), Cause: notifier.SuppressionCause(q.Get("cause")), Before: q.Get("cursor"), Limit: pageSize})
	body.Pager, body.Error = newPager(suppressionsPath, q, next), d.sectionError(v, err)
	for _, s := range list {
		body.Rows = append(body.Rows, suppressionRow{s, v.who.May(calls.ManageSuppressions) && v.who.RequireType(s.Type) == nil})
	}
	return out, nil
}

func (d *Dashboard) addOrRemoveSuppression(v *request, form url.Values) (result, error) {
	if d.desk.Suppressor == nil {
		return result{}, unsupportedError("suppressions")
	}
	if id, ok := strings.CutPrefix(form.Get("form"), "remove "); ok {
		_, err := d.desk.Unsuppress(v.Context(), v.who, id, form.Get("why"))
		return result{to: linkWithParam(suppressionsPath, v.URL.Query(), "cursor", ""), flash: "Suppression removed."}, err
	}
	_, err := d.desk.Suppress(v.Context(), v.who, notifier.Suppression{
		Address: notifier.Address{Value: strings.TrimSpace(form.Get("address"))}, Recipient: strings.TrimSpace(form.Get("recipient")),
		Channel: notifier.Channel(form.Get("channel")), Type: form.Get("type"), Cause: notifier.CauseOperator, Evidence: form.Get("why")})
	return result{to: suppressionsPath, flash: "Suppression added."}, err
}
