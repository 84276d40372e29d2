package unsubscribepage

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// project maps a locale to the content of its file.
type project map[string]string

func (p project) load() (Catalog, []string) {
	var files []File
	for _, locale := range slices.Sorted(maps.Keys(p)) {
		files = append(files, File{Path: path.Join(locale, "u.yaml"), Locale: locale, Content: []byte(p[locale])})
	}
	catalog, problems := Load(files)
	var lines []string
	for _, problem := range problems {
		lines = append(lines, problem.String())
	}
	return catalog, lines
}

// completeFile returns a file that sets every field, and has word as its button.
func completeFile(word string) string {
	var b strings.Builder
	for _, f := range new(Text).fields() {
		value := word
		if f.showsAddress {
			value += " " + AddressSlot
		}
		fmt.Fprintf(&b, "%s: %s\n", f.name, value)
	}
	return b.String()
}

func TestBuiltIn(t *testing.T) {
	t.Parallel()
	// emails is each language's word for the emails, which the headings must name.
	emails := map[languageKey]string{
		"ar": "الرسائل", "de": "E-Mails", "es": "correos", "fr": "e-mails", "it": "email", "ja": "メール", "ko": "이메일", "nl": "e-mails",
		"pl": "e-maili", "pt": "e-mails", "ru": "писем", "tr": "e-posta", "uk": "листів", "zh": "邮件", "zh-Hant": "郵件",
	}
	if got, want := len(builtIn()), len(emails)+1; got != want {
		t.Errorf("got %d languages, want %d", got, want)
	}
	for key, page := range builtIn() {
		for _, f := range page.fields() {
			if message := f.describeError(); message != "" {
				t.Errorf("%s: %s: %s", key, f.name, message)
			}
		}
		if key == english {
			continue
		}
		for _, heading := range []string{page.ConfirmTitle, page.DoneTitle} {
			if word, ok := emails[key]; !ok || !strings.Contains(heading, word) {
				t.Errorf("%s: the heading %q does not contain %q", key, heading, word)
			}
		}
		src, err := languageFiles.ReadFile("languages/" + page.Language + ".yaml")
		if !strings.HasPrefix(string(src), "# Translated by a language model. No native speaker has reviewed it.\n") {
			t.Errorf("%s: the file does not start with its origin: %v", key, err)
		}
	}
}

func TestChoose(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]string{
		"": "en", "*": "en", "gd": "en", "en-GB,de;q=0.9": "en", "gd,fr;q=0.8,en;q=0.5": "fr",
		"pt-BR": "pt", "pt-AO": "pt", "es-MX": "es", "es-419": "es", "DE-at": "de", "de_CH": "de", "de-DE-1996-u-co-phonebk": "de",
		"zh": "zh", "zh-CN": "zh", "zh-Hans-CN": "zh", "zh-Hans-HK": "zh", "cmn": "zh",
		"zh-TW": "zh-Hant", "zh-Hant-TW": "zh-Hant", "zh-HK": "zh-Hant", "zh-MO": "zh-Hant", "zh-Hant-CN": "zh-Hant",
		// Neighbouring languages and other scripts are not substituted.
		"be": "en", "ca": "en", "gsw": "en", "ru-Latn": "en", "uk-UA,ru;q=0.8": "uk",
		// Weights.
		"de;q=0.5,fr": "fr", "de;q=0.5, fr ; Q=0.6": "fr", "de;q=0": "en", "fr;q=0.5,de;q=0.5": "fr",
		// An invalid entry does not hide the others.
		"xx,de": "de", "fr;q=high,de": "de", "fr;q=NaN,de;q=0.1": "de", ",,;,de": "de", "und-TW,x-private,de": "de",
		"\"><script>,\x00\xff,de": "de",
	} {
		page := Catalog{}.Choose(header)
		if page.Language != want || page.RightToLeft != (want == "ar") {
			t.Errorf("%q: got %s, right to left %t; want %s", header, page.Language, page.RightToLeft, want)
		}
	}
}

func TestChoose_HugeHeader(t *testing.T) {
	t.Parallel()
	const n = 100_000
	for name, tt := range map[string]struct{ header, want string }{
		"language before many entries": {"de," + strings.Repeat("gd,", n), "de"},
		"language after many entries":  {strings.Repeat("gd,", n) + "de", "en"},
		"long entry":                   {"fr" + strings.Repeat("-u-ab", n) + ",de", "de"},
	} {
		if got := (Catalog{}).Choose(tt.header).Language; got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func FuzzChoose(f *testing.F) {
	for _, header := range []string{"de-CH,de;q=0.9", "zh-Hant-MO", "en-US-u-rg-gbzzzz-va-posix", "i-klingon", "sh"} {
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		if page := (Catalog{}).Choose(header); page != builtIn()[languageKey(page.Language)] || page.Button == "" {
			t.Errorf("got %+v, want a built-in page", page)
		}
	})
}

func TestLoad(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		files project
		// want maps a header to the page's language, direction, button and error title.
		want map[string]string
	}{
		"corrected language": {project{"de": "button: Abmelden"}, map[string]string{
			"de-CH": "de ltr Abmelden/Ein Fehler ist aufgetreten", "nl": "nl ltr Afmelden/Er is iets misgegaan", "gd": "en ltr Unsubscribe/Something went wrong"}},
		"corrected English": {project{"en": "button: Stop"}, map[string]string{
			"gd": "en ltr Stop/Something went wrong", "nl": "nl ltr Afmelden/Er is iets misgegaan"}},
		"new languages": {project{"he": completeFile("א"), "fa": completeFile("ب"), "nb": completeFile("n")}, map[string]string{
			"he-IL": "he rtl א/א", "iw": "he rtl א/א", "fa-IR": "fa rtl ب/ب", "no": "nb ltr n/n", "nb-NO": "nb ltr n/n"}},
		"region that sorts before its parent": {project{"pt-AO": "button: a", "pt-PT": "error_title: b", "pt": "button: c"}, map[string]string{
			"pt-AO": "pt-AO ltr a/b", "pt-MZ": "pt-PT ltr c/b", "pt-BR": "pt ltr c/Ocorreu um erro"}},
		"other spellings of a tag": {project{"zh-hans": "button: a", "zh-TW": "button: b"}, map[string]string{
			"zh-CN": "zh-Hans ltr a/出错了", "zh-Hant-TW": "zh-TW ltr b/發生錯誤", "zh-HK": "zh-Hant ltr 取消訂閱/發生錯誤"}},
		"no locale": {project{"": "button: Stop", "de": "button: Abmelden"}, map[string]string{
			"ar": "en ltr Stop/Something went wrong", "en,de": "en ltr Stop/Something went wrong", "fr,de": "de ltr Abmelden/Ein Fehler ist aufgetreten"}},
		"no locale, and English": {project{"": "button: Stop", "en": "error_title: Oops"}, map[string]string{
			"fr": "en ltr Stop/Something went wrong", "en-GB": "en ltr Stop/Oops"}},
		"block scalar, byte-order mark and CRLF": {project{"de": "\ufeffbutton: >\r\n  Nein\r\n  danke\r\n"}, map[string]string{
			"de": "de ltr Nein danke/Ein Fehler ist aufgetreten"}},
	} {
		catalog, problems := tt.files.load()
		if problems != nil {
			t.Errorf("%s: %q", name, problems)
		}
		for header, want := range tt.want {
			page := catalog.Choose(header)
			direction := map[bool]string{false: "ltr", true: "rtl"}[page.RightToLeft]
			if got := fmt.Sprintf("%s %s %s/%s", page.Language, direction, page.Button, page.ErrorTitle); got != want {
				t.Errorf("%s: %s: got %q, want %q", name, header, got, want)
			}
		}
	}
}

const allFields = "confirm_title, confirm, button, done_title, done, invalid_title, invalid, error_title, error"

func TestLoad_Problems(t *testing.T) {
	t.Parallel()
	const needsAddress = "must contain {address} exactly once, where the page shows the recipient's address"
	for _, tt := range []struct{ locale, content, want string }{
		{"de", "buton: a", `de/u.yaml:1: unknown field "buton"; allowed: ` + allFields + `; did you mean "button"?`},
		{"de", "button: a\nfooter: b", `de/u.yaml:2: unknown field "footer"; allowed: ` + allFields},
		{"de", "button: a\nerror: ' '", "de/u.yaml:2: error: must not be empty"},
		{"de", "button:", "de/u.yaml:1: button: has no value; provide a string or remove the field"},
		{"de", "button:a", "de/u.yaml:1: missing space after the colon; write button: VALUE"},
		{"de", "button: a: b", `de/u.yaml:1: invalid YAML: a value that contains ": " or ends with ":" must be in quotes, such as 'Reminder: your visit'`},
		{"de", "button: Best\xe4tigen", "de/u.yaml:1: not UTF-8; save the file as UTF-8"},
		{"de", "\nconfirm: a", "de/u.yaml:2: confirm: " + needsAddress},
		{"de", "done: a {address} {address}", "de/u.yaml:1: done: " + needsAddress},
		{"de", "error: a {address}", "de/u.yaml:1: error: {address} is allowed only in confirm and done"},
		{"de", "done: a {{address}}", "de/u.yaml:1: done: must be plain text, without {{…}}; the only placeholder is {address}, in confirm and done"},
		{"de", "button: a\ndone: {address} b", "de/u.yaml:2: invalid YAML: a value that starts with {address} must be in quotes"},
		{"de", "button: a #1", `de/u.yaml:1: warning: button: YAML reads the text from # on as a comment, so it is not sent; to send it, quote the value: "a #1"`},
		{"fi", strings.Replace(completeFile("a"), "button: a\n", "", 1), "fi/u.yaml:1: the language fi has no built-in text, so the file must set every field; missing: button"},
		{"jp", "button: a", `jp/u.yaml:1: unknown locale "jp": name the folder with a language tag such as fr or fr-CA`},
		{"und", "button: a", `und/u.yaml:1: unknown locale "und": name the folder with a language tag such as fr or fr-CA`},
		{"zh-Hans", "button: a", "zh-Hans/u.yaml:1: zh/u.yaml is for the same language; keep one of the two files"},
	} {
		_, got := project{"zh": "button: a", tt.locale: tt.content}.load()
		if diff := cmp.Diff([]string{tt.want}, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.content, diff)
		}
	}
}

func TestLoad_UnrelatedFile(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"# an email\nsubject: Bye": `u.yaml:2: unknown field "subject"; allowed: ` + allFields,
		"de:\n  button: a":         `u.yaml:1: unknown field "de"; allowed: ` + allFields,
		"- a\n- b":                 "u.yaml:1: ",
		"subject: {{.name}} left":  "u.yaml:1: ",
		"\xff\x00":                 "u.yaml:1: ",
	} {
		for _, locale := range []string{"", "de", "drafts"} {
			_, got := project{locale: content}.load()
			if len(got) == 0 || !strings.Contains(got[0], want) || strings.Contains(got[0], "warning") {
				t.Errorf("%q in %q: got %q, want the error %q", content, locale, got, want)
			}
		}
	}
}

func TestLoad_EmptyFile(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"", "# button: a"} {
		for _, tt := range []struct{ locale, effect, language string }{
			{"", "only turns the built-in translations off", "en"},
			{"de", "is ignored", "de"},
			{"drafts", "is ignored", "de"},
		} {
			catalog, got := project{tt.locale: content}.load()
			want := path.Join(tt.locale, "u.yaml") + ":1: warning: the file sets no text of the unsubscribe page, so it " + tt.effect
			if diff := cmp.Diff([]string{want}, got); diff != "" {
				t.Errorf("%q (-want +got):\n%s", content, diff)
			}
			if got := catalog.Choose("de"); got != builtIn()[languageKey(tt.language)] {
				t.Errorf("%q in %q: got %+v, want the built-in page in %s", content, tt.locale, got, tt.language)
			}
		}
	}
}
