package channeltable_test

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// Every channel has a row with all required settings.
func TestRows_Complete(t *testing.T) {
	t.Parallel()
	if len(channeltable.Rows) != len(notifier.AllChannels()) {
		t.Errorf("got %d rows for %d channels", len(channeltable.Rows), len(notifier.AllChannels()))
	}
	for _, ch := range notifier.AllChannels() {
		row := channeltable.Rows[ch]
		if row.SendTimeout <= 0 {
			t.Errorf("%s: no time-out", ch)
		}
		if row.Provider == "" || row.Example.Value == "" {
			t.Errorf("%s: got provider %q and example %q, want both", ch, row.Provider, row.Example.Value)
		}
		if a := row.Address; a.Value == "" || a.MaxBytes <= 0 || a.MaxBytes > channeltable.MaxAddress {
			t.Errorf("%s: got the address %+v, want a name for it and a length of at most %d", ch, a, channeltable.MaxAddress)
		}
		shared := row.Template
		if ch == notifier.ChannelAPNs {
			shared.Fields = shared.Fields[:len(shared.Fields)-1] // live_activity
		}
		if row.Push != cmp.Equal(shared, channeltable.PushTemplate) {
			t.Errorf("%s: a push has the fields of push.yaml, and no other channel has", ch)
		}
		checkTemplate(t, ch, row.Template)
	}
}

func checkTemplate(t *testing.T, ch notifier.Channel, of channeltable.Template) {
	t.Helper()
	if len(of.Needs) == 0 {
		t.Errorf("%s: a template may be empty", ch)
	}
	for _, name := range append(slices.Concat(of.Needs...), of.Unseen...) {
		if !slices.ContainsFunc(of.Fields, func(f channeltable.TemplateField) bool { return f.Name == name }) {
			t.Errorf("%s: a template needs %s, and has no such field", ch, name)
		}
	}
}

// addressFields returns each channel's sorted address fields according to the table.
func addressFields() map[string][]string {
	all := map[string][]string{}
	for ch, row := range channeltable.Rows {
		fields := []string{row.Address.Value}
		for _, f := range row.Address.Also {
			fields = append(fields, string(f))
		}
		slices.Sort(fields)
		all[string(ch)] = fields
	}
	return all
}

// notifier.proto has the same channels and address fields.
func TestRows_Proto(t *testing.T) {
	t.Parallel()
	got := map[string][]string{}
	channels := new(notifierv1.Addresses).ProtoReflect().Descriptor().Fields()
	for i := range channels.Len() {
		var fields []string
		of := channels.Get(i).Message().Fields()
		for j := range of.Len() {
			fields = append(fields, jsonName(of.Get(j)))
		}
		slices.Sort(fields)
		got[string(channels.Get(i).Name())] = fields
	}
	if diff := cmp.Diff(addressFields(), got); diff != "" {
		t.Errorf("(-table +notifier.proto):\n%s", diff)
	}
}

// jsonName returns a field's name in the HTTP API. expirationTime keeps the browser's spelling.
func jsonName(f protoreflect.FieldDescriptor) string {
	if f.JSONName() == string(channeltable.FieldExpirationTime) {
		return f.JSONName()
	}
	return string(f.Name())
}

// openapi.json has the same channels and address fields, in the order of notifier.AllChannels().
func TestRows_OpenAPI(t *testing.T) {
	t.Parallel()
	src, err := os.ReadFile("../../../api/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	type schema struct {
		Ref        string             `json:"$ref"`
		Enum       []notifier.Channel `json:"enum"`
		Items      *schema            `json:"items"`
		Properties map[string]*schema `json:"properties"`
	}
	var document struct {
		Components struct {
			Schemas map[string]json.RawMessage `json:"schemas"`
		} `json:"components"`
	}
	if err := json.Unmarshal(src, &document); err != nil {
		t.Fatal(err)
	}
	named := func(name string) (s schema) {
		if err := json.Unmarshal(document.Components.Schemas[name], &s); err != nil {
			t.Fatalf("the schema %q: %v", name, err)
		}
		return s
	}
	if diff := cmp.Diff(notifier.AllChannels(), named("Channel").Enum); diff != "" {
		t.Errorf("(-notifier.AllChannels() +openapi.json):\n%s", diff)
	}
	got := map[string][]string{}
	for ch, list := range named("Addresses").Properties {
		address := named(list.Items.Ref[len("#/components/schemas/"):])
		got[ch] = slices.Sorted(maps.Keys(address.Properties))
	}
	if diff := cmp.Diff(addressFields(), got); diff != "" {
		t.Errorf("(-table +openapi.json):\n%s", diff)
	}
}
