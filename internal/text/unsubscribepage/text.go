// Package unsubscribepage holds the wording of the unsubscribe page in each language. It combines the built-in
// translations with a project's own files, and chooses a language for a browser.
//
// The headings of a translation must name the emails. In many languages, the plain word for "unsubscribed" also means
// that a paid plan was cancelled, or that the reader was signed out.
package unsubscribepage

// AddressSlot marks where a sentence shows the recipient's address.
const AddressSlot = "{address}"

// Text is the wording of the page's four states in one language. All values are plain text.
type Text struct {
	ConfirmTitle string `yaml:"confirm_title"`
	Confirm      string `yaml:"confirm"`
	Button       string `yaml:"button"`
	DoneTitle    string `yaml:"done_title"`
	Done         string `yaml:"done"`
	InvalidTitle string `yaml:"invalid_title"`
	Invalid      string `yaml:"invalid"`
	ErrorTitle   string `yaml:"error_title"`
	Error        string `yaml:"error"`
}

// field is one value of a Text, with its name in a file.
type field struct {
	name         string
	value        *string
	showsAddress bool
}

func (t *Text) fields() []field {
	return []field{
		{name: "confirm_title", value: &t.ConfirmTitle},
		{name: "confirm", value: &t.Confirm, showsAddress: true},
		{name: "button", value: &t.Button},
		{name: "done_title", value: &t.DoneTitle},
		{name: "done", value: &t.Done, showsAddress: true},
		{name: "invalid_title", value: &t.InvalidTitle},
		{name: "invalid", value: &t.Invalid},
		{name: "error_title", value: &t.ErrorTitle},
		{name: "error", value: &t.Error},
	}
}

// Page is a Text with the attributes of its language.
type Page struct {
	Text
	// Language is a language tag, such as pt-BR.
	Language    string
	RightToLeft bool
}
