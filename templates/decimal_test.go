package templates_test

import (
	"encoding/json"
	"testing"

	"github.com/notifier/notifier"
)

func TestRender_WebhookKeepsDigits(t *testing.T) {
	t.Parallel()
	for number, want := range map[json.Number]string{
		"12.345678901234567891":   "12.345678901234567891",
		"-1.000000000000000001":   "-1.000000000000000001",
		"1.2345678901234567891E5": "1.2345678901234567891E5",
		"100000000000000000001":   "100000000000000000001",
		// A float64 has all the digits of these, so they are written in their shortest form.
		"19.90":                 "19.9",
		"19.900000000000000000": "19.9",
		"0.30000000000000004":   "0.30000000000000004",
		"20.0":                  "20",
		"1e3":                   "1000",
		"1e-7":                  "1e-7",
	} {
		for body, want := range map[string]string{
			`"{{.payload}}"`:              `{"items":[` + want + `]}`,
			`{a: "{{or .n (number 1)}}"}`: `{"a":` + want + `}`,
			`{a: "{{.n | default nil}}"}`: `{"a":` + want + `}`,
		} {
			data := map[string]any{"n": number, "payload": map[string]any{"items": []any{number}}}
			fields, err := loadSingleTemplate(t, notifier.ChannelWebhook, "body: "+body).Render(data)
			if got, _ := json.Marshal(fields["body"]); err != nil || string(got) != want {
				t.Errorf("%s with %s: got %s, %v, want %s", body, number, got, err, want)
			}
		}
	}
}

// A database returns such a number for a division.
func TestRender_LongDecimalIsAFloatElsewhere(t *testing.T) {
	t.Parallel()
	const push = `{title: '{{.n}} {{json .n}} {{printf "%.2f" .n}} {{lt .n 1}}', data: {n: "{{.n}}"}, apns: {relevance-score: "{{.n}}"}}`
	fields, err := loadSingleTemplate(t, notifier.ChannelAPNs, push).Render(map[string]any{"n": json.Number("0.33333333333333333333")})
	const want = `{"apns":{"relevance-score":0.3333333333333333},"data":{"n":0.3333333333333333},"title":"0.3333333333333333 0.3333333333333333 0.33 true"}`
	if got, _ := json.Marshal(fields); err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}
