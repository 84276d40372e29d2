package schema

import (
	"reflect"
	"regexp"

	"github.com/invopop/jsonschema"

	"github.com/notifier/notifier/internal/text/unsubscribepage"
)

// unsubscribeSchema describes a project's wording of the unsubscribe page.
func unsubscribeSchema() *jsonschema.Schema {
	const withAddress = " Must contain `" + unsubscribepage.AddressSlot + "` once."
	s := format{fields: map[string]field{
		"confirm_title": {doc: "The heading of the page that the link opens."},
		"confirm":       {doc: "The text above the button." + withAddress},
		"button":        {doc: "The label of the button that unsubscribes."},
		"done_title":    {doc: "The heading after the recipient has unsubscribed."},
		"done":          {doc: "The text after the recipient has unsubscribed." + withAddress},
		"invalid_title": {doc: "The heading for an invalid link."},
		"invalid":       {doc: "The text for an invalid link."},
		"error_title":   {doc: "The heading for a server error."},
		"error":         {doc: "The text for a server error, after which the recipient is still subscribed."},
	}}.schemaForType(reflect.TypeFor[unsubscribepage.Text]())
	for _, name := range []string{"confirm", "done"} {
		s.Properties.Value(name).Pattern = regexp.QuoteMeta(unsubscribepage.AddressSlot)
	}
	return s
}
