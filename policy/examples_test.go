package policy_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/policy"
)

const beforeData = "order: claim_first\nchannels: [{channel: email}]\ndata:\n"

func TestExamples(t *testing.T) {
	t.Parallel()
	p := loadOne(t, beforeData+`
  id: {filled: true, example: 42}
  gift: {filled: true, example: false}
  day: {example: 2026-12-01}
  note: {example: null}
  items:
    example:
      - {name: Tea, price: 4.5, tags: [], discount: null}
`)
	want := map[string]any{"id": int64(42), "gift": false, "day": "2026-12-01",
		"items": []any{map[string]any{"name": "Tea", "price": 4.5, "tags": []any{}, "discount": nil}}}
	if diff := cmp.Diff(want, p.Examples()); diff != "" {
		t.Errorf("examples (-want +got):\n%s", diff)
	}
	plain := loadOne(t, beforeData+"  {id: {filled: true}, gift: {filled: true}, day: {}, note: {}, items: {}}")
	if p.Version != plain.Version {
		t.Error("examples changed the policy version")
	}
	if err := p.CheckData(map[string]any{"gift": true}); err == nil {
		t.Error("an example stood in for a required variable")
	}
}

func TestExamples_Invalid(t *testing.T) {
	t.Parallel()
	for rules, want := range map[string]string{
		`filled: true, example: " "`:       "must not be empty",
		`filled: true, example: []`:        "must not be empty",
		`required: true, example: null`:    "has no value",
		`trusted_html: true, example: [a]`: "must be a string",
		`example: .nan`:                    "is not a number",
		`example: {1: a}`:                  "put it in quotes",
	} {
		_, problems := policy.Load(fstest.MapFS{"t.yaml": {Data: []byte(beforeData + "  a: {" + rules + "}\n")}}, ".")
		if len(problems) != 1 || !strings.HasPrefix(problems[0].String(), "t.yaml:4: data.a.example: ") || !strings.Contains(problems[0].Message, want) {
			t.Errorf("%s: got %v, want one error on line 4 with %q", rules, problems, want)
		}
	}
}
