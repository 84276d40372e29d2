package request

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
)

func TestExample(t *testing.T) {
	t.Parallel()
	set, problems := policy.Load(fstest.MapFS{"t.yaml": {Data: []byte(`
order: claim_first
channels: [{channel: email}, {channel: sms}]
data:
  items: {example: [{name: "Tea & milk", price: 4.5}]}
  order_id: {filled: true}
  note: {}
`)}}, ".")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	p := set.Policy("t")
	e := NewExample(p)
	if !slices.Equal(e.Missing, []string{"order_id"}) || len(p.Examples()) != 1 {
		t.Errorf("missing = %v, examples = %v", e.Missing, p.Examples())
	}
	if err := Check(e.Request); err != nil {
		t.Error(err)
	}
	body, err := e.JSON()
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"type":"t","recipient":"u_42","to":{"email":[{"address":"ann@example.com"}],"sms":[{"number":"+12025550123"}]},` +
		`"data":{"items":[{"name":"Tea & milk","price":4.5}],"order_id":"ORDER_ID"}}`
	var got bytes.Buffer
	if err := json.Compact(&got, body); err != nil || got.String() != want {
		t.Errorf("got %s, %v\nwant %s", &got, err, want)
	}
}

func TestExample_MeetsThePolicysRequirements(t *testing.T) {
	t.Parallel()
	set, problems := policy.Load(fstest.MapFS{"t.yaml": {Data: []byte(`
order: claim_first
channels: [email]
require_entity: true
attachments: {max_bytes: 100, required: true}
data:
  amount: {filled: true, type: number}
  gift: {filled: true, type: boolean}
  items: {filled: true, type: list}
  shop: {filled: true, type: object}
  status: {filled: true, one_of: [pending]}
  text: {filled: true, type: string}
`)}}, ".")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	p := set.Policy("t")
	e := NewExample(p)
	if err := errors.Join(Check(e.Request), checkData(p, e.Request), checkRequirements(p, e.Request), CheckAttachments(p, e.Request.Attachments)); err != nil {
		t.Error(err)
	}
	body, err := e.JSON()
	if err != nil {
		t.Fatal(err)
	}
	const want = `"entity":"example-1","version":1,"attachments":[{"filename":"example.txt","content_type":"text/plain","content":"RXhhbXBsZQ=="}]}`
	var got bytes.Buffer
	if err := json.Compact(&got, body); err != nil || !strings.HasSuffix(got.String(), want) {
		t.Errorf("got %s, %v\nwant it to end with %s", &got, err, want)
	}
}
