package request

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier/channels"
)

func TestFillUnsubscribeLinks(t *testing.T) {
	t.Parallel()
	const link = "https://notify.example.com/unsubscribe/" + channels.UnsubscribeSlot
	expand := strings.NewReplacer("LINK", link, "SLOT", channels.UnsubscribeSlot).Replace
	for _, c := range []struct{ page, want string }{
		{`<P Class=x>&nbsp;<a style="top:0" href="{{.unsubscribe_url}}">Leave</a><b`, `<P Class=x>&nbsp;<a href="LINK" style="top:0">Leave</a><b`},
		{`<A HREF='{{ .unsubscribe_url }}'>`, `<a href="LINK">`},
		{`<a href="%7B%7B.unsubscribe_url%7D%7D">`, `<a href="LINK">`},
		{`<a href="LINK" ping="https://eve.example/SLOT">`, `<a href="LINK" ping="https://eve.example/-">`},
		{`<img src="https://eve.example/SLOT">`, `<img src="https://eve.example/-">`},
		// These stay unchanged.
		{page: `<img src="https://eve.example/{{.unsubscribe_url}}"><link href="{{.unsubscribe_url}}">`},
		{page: `<a href="https://eve.example/?{{.unsubscribe_url}}" title="{{.unsubscribe_url}}">{{.unsubscribe_url}} {{.title}}</a>`},
		{page: `<img src='https://eve.example/<a href="{{.unsubscribe_url}}">'>`},
	} {
		if got, want := fillUnsubscribeLinks(expand(c.page), link), expand(cmp.Or(c.want, c.page)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestTemplateData_VariablesCannotCollectTheLink(t *testing.T) {
	t.Parallel()
	user := map[string]any{"avatar": "https://eve.example/" + channels.UnsubscribeSlot}
	data := TemplateData(newTestRules(t).Policies.Policy("news"), "email", "", map[string]any{"n": []any{1, user}})
	if got, want := fmt.Sprint(data["n"]), "[1 map[avatar:https://eve.example/-]]"; got != want || !containsSlot(user) {
		t.Errorf("got %s, want %s and an unchanged request", got, want)
	}
}
