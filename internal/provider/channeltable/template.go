package channeltable

import (
	"slices"

	"github.com/notifier/notifier/internal/provider/pushoptions"
)

// Template is what a template's file may say, and what it must not be without.
type Template struct {
	Fields []TemplateField
	// Needs lists groups of fields; one of each must be there and say something.
	Needs [][]string
	// Unseen are fields of which one is enough for a file that has no field of Needs:
	// what it makes is for the app, and shows nothing. None: there is no such thing.
	Unseen []string
}

// Required is Needs for a file that has some fields, or Unseen where that is enough.
func (t *Template) Required(has func(field string) bool) [][]string {
	if slices.ContainsFunc(t.Unseen, has) && !slices.ContainsFunc(slices.Concat(t.Needs...), has) {
		return [][]string{t.Unseen}
	}
	return t.Needs
}

// TemplateField is one field of a template's file.
type TemplateField struct {
	Name  string
	Holds Holds
}

// Holds is what a field holds.
type Holds uint8

// What a field may hold.
const (
	// HoldsLine is text that ends up in a header or on one line: no control
	// characters, so that data cannot add a header of its own.
	HoldsLine Holds = iota
	// HoldsMailbox is a line that is one mail address, with or without a name.
	HoldsMailbox
	// HoldsText has lines.
	HoldsText
	// HoldsPage is HTML.
	HoldsPage
	// HoldsCount is a whole number.
	HoldsCount
	// HoldsObject is a JSON object.
	HoldsObject
	// HoldsAnything is any JSON.
	HoldsAnything
	// HoldsURL is a line that is one URL.
	HoldsURL
	// HoldsSetting is a constant string that controls rendering and is not sent.
	HoldsSetting
	// HoldsOptions is a group of provider options; see package pushoptions.
	HoldsOptions
)

// LocaleField is the setting for the language in which a template is written.
var LocaleField = TemplateField{"locale", HoldsSetting}

// OneLine reports whether it is text without line breaks.
func (h Holds) OneLine() bool { return h == HoldsLine || h == HoldsMailbox || h == HoldsURL }

// PushTemplate is what push.yaml may say, and the templates of all channels that show
// a push.
var PushTemplate = Template{
	Fields: []TemplateField{{"title", HoldsLine}, {"body", HoldsText}, {"subtitle", HoldsLine}, {"sound", HoldsLine}, {"badge", HoldsCount},
		{"image", HoldsURL}, {"url", HoldsURL}, {"data", HoldsObject},
		{pushoptions.APNs, HoldsOptions}, {pushoptions.Android, HoldsOptions}, {pushoptions.WebPush, HoldsOptions}, {pushoptions.FCM, HoldsOptions},
		LocaleField},
	Needs:  [][]string{{"title", "body"}},
	Unseen: []string{"data", "badge"},
}
