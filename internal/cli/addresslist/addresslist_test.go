package addresslist

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/testkit"
)

func readList(text, column, channel string) (*List, error) {
	r := Reader{File: "f", Column: column, Kinds: new(config.Channels).Kinds()}
	for _, ch := range new(config.Channels).All() {
		if string(ch.Kind.Channel()) == channel {
			r.Channel = ch.Kind.Channel()
		}
	}
	return r.Read(strings.NewReader(text))
}

func TestRead(t *testing.T) {
	t.Parallel()
	const a, b = "ann@example.com", "bob@example.com"
	both := []string{"1 " + a, "2 " + b}
	oneLine := []string{"1 " + a, "1 " + b}
	below := []string{"2 " + a, "3 " + b}
	for name, tc := range map[string]struct {
		text, column, channel string
		want                  []string // line and address, then each problem
	}{
		"one in each line":         {a + "\n" + b + "\n", "", "", both},
		"no line break at the end": {a + "\n" + b, "", "", both},
		"CRLF and a mark":          {"\ufeff" + a + "\r\n" + b + "\r\n", "", "", both},
		"CR":                       {a + "\r" + b, "", "", both},
		"UTF-16":                   {encodeUTF16("E-Mail\tName\r\n" + a + "\tAnn\r\n" + b + "\tBöb\r\n"), "", "", below},
		"blank lines":              {"\n" + a + "\n\n  \n" + b + "\n\n", "", "", []string{"2 " + a, "5 " + b}},
		"a heading":                {"Adresse e-mail\n" + a + "\n" + b, "", "", below},
		"titles above it":          {"Unsubscribed in May;;\n;;\nName;E-Mail;Datum\nAnn;" + a + ";3.5.\n\"Bob; jr\";" + b + ";4.5.", "", "", []string{"4 " + a, "5 " + b}},
		"semicolons":               {"id;email\n1;" + a + "\n2;" + b, "", "", below},
		"declared separator":       {"sep=|\n" + a + "|x\n" + b + "|y", "", "", below},
		"trailing separators":      {a + ";\n" + b + ";", "", "", both},
		"as mail programs write":   {"Ann Lee <" + a + ">\n\"Bob, jr\" <" + b + ">", "", "", both},
		"a nickname in quotes":     {"Ann \"Annie\" Lee," + a + "\nBob," + b, "", "", both},
		"a cell of two lines":      {a + ",\"550 no\nsuch user\"\n" + b + ",\"550\"", "", "", []string{"1 " + a, "3 " + b}},
		"numbers as text":          {"=\"+15555550100\"\n'+15555550101", "", "", []string{"1 +15555550100", "2 +15555550101"}},
		"the same twice":           {a + "\nANN@example.com\n" + b, "", "", []string{"1 " + a, "3 " + b}},
		"a column by heading":      {"To,From\n" + a + "," + b, "to", "", []string{"2 " + a}},
		"a column by number":       {"To,From\n" + a + "," + b, "2", "", []string{"2 " + b}},
		"some names are addresses": {"n,e\nx," + a + "\n" + b + "," + b + "\nx,c@example.com", "", "", []string{"2 " + a, "3 " + b, "4 c@example.com"}},
		"tokens of a channel":      {"fGh-1:APA\nfGh-2:APA", "", "fcm", []string{"1 fGh-1:APA", "2 fGh-2:APA"}},

		"pasted from Outlook":   {"Lee, Ann <" + a + ">; '" + b + "' <" + b + ">;\n", "", "", oneLine},
		"pasted from Gmail":     {`To: "Lee, Ann" <` + a + `>, ` + b, "", "", oneLine},
		"pasted and wrapped":    {a + ", c@example.com,\n " + b, "", "", []string{"1 " + a, "1 c@example.com", "2 " + b}},
		"pasted with a typo":    {a + "; c@@example.com; " + b, "", "", []string{"1 " + a, "1 " + b, `f:1: "c@@example.com": `}},
		"two in a cell":         {`7,"Ann <` + a + `>; Bob <` + b + `>"`, "", "", oneLine},
		"pipes":                 {"id|email\n1|" + a + "\n2|" + b, "", "", below},
		"a quoted local part":   {`"ann..b."@example.com,x`, "", "", []string{`1 "ann..b."@example.com`}},
		"no separator":          {a + "\nBob <" + b + "> Cay <c@example.com>", "", "", []string{"1 " + a, "f:2: "}},
		"an extra address":      {a + "\n" + b + "\n" + a + ",c@example.com", "", "", []string{"1 " + a, "2 " + b, `f:3: "c@example.com" in column 2`}},
		"rows joined by quotes": {a + ",\"x\n" + b + ",y\"", "", "", []string{"1 " + a, `f:1: "` + b + `" in column 2`}},
		"a title in brackets":   {"[May]\n" + a + "\n" + b, "", "", below},

		"SES":             {"{\"SuppressedDestinationSummaries\": [\n{\"EmailAddress\": \"" + a + "\"},\n{\"EmailAddress\": \"" + b + "\"}]}", "", "", below},
		"SendGrid":        {`[{"created":1,"email":"` + a + `","reason":"550 <` + a + `>"},{"email":"` + b + `"}]`, "", "", oneLine},
		"Mailgun":         {`{"items":[{"address":"` + a + `"},{"address":"` + b + `"}],"paging":{"next":"https://example.com/2"}}`, "", "", oneLine},
		"Postmark":        {`{"Bounces":[{"From":"shop@example.com","Email":"` + a + `"},{"Email":"` + b + `"}]}`, "", "", oneLine},
		"JSON strings":    {encodeUTF16(`["` + a + `","bob\u0040example.com"]`), "", "", oneLine},
		"JSON keys":       {`{"` + a + `":{"at":1},"` + b + `":{"at":2}}`, "", "", oneLine},
		"JSON Lines":      {`{"who":"` + a + "\"}\n" + `{"who":"` + b + `"}`, "", "", both},
		"a JSON field":    {`{"bounces":[{"email":"` + a + `"}],"blocks":[{"email":"` + b + `"}]}`, "Email", "", oneLine},
		"invalid in JSON": {`[{"email":"` + a + `"},{"email":null},{"email":"bob"}]`, "", "", []string{"1 " + a, "f:1: /1/email: ", "f:1: /2/email: "}},

		"rounded phones":             {"email,Phone\n" + a + ",\n" + b + ",4.47701E+11", "", "", []string{"2 " + a, "3 " + b, "f:3: column 2 (Phone) was not imported"}},
		"phones without a plus":      {"Phone Number,email\n12025550143," + a, "", "", []string{"2 " + a, "f:2: column 1 (Phone Number) was not imported"}},
		"decimal phones":             {"email,sms\n" + a + ",+12025550143.0", "", "", []string{"2 " + a, "f:2: column 2 (sms) was not imported"}},
		"decimal phones, no header":  {a + ",+12025550143.0", "", "", []string{"1 " + a, "f:1: column 2 was not imported"}},
		"signed amounts":             {a + ",+120.0", "", "", []string{"1 " + a}},
		"a decimal phone in a list":  {"+12025550142\n+12025550143.0", "", "", []string{"1 +12025550142", "f:2: the phone number ends in .0"}},
		"phones beside -column":      {"email,phone\n" + a + ",4.47701E+11", "email", "", []string{"2 " + a}},
		"phones beside -channel":     {"email,phone\n" + a + ",4.47701E+11", "", "email", []string{"2 " + a}},
		"placeholders for phones":    {"email,phone\n" + a + ",n/a\n" + b + ",000-000-0000", "", "", below},
		"flags under the header sms": {"email,sms\n" + a + ",1\n" + b + ",0", "", "", below},
		"numbers under another name": {"email,id\n" + a + ",4.47701E+11", "", "", []string{"2 " + a}},

		"a mistyped one":           {"ann@@example.com\n" + a + "\nbob\n+1 555", "", "", []string{"2 " + a, "f:1: invalid email address", "f:3: invalid address", "f:4: invalid phone number"}},
		"a quote is not closed":    {a + "\n\"bob,x\n" + b, "", "", []string{"1 " + a, "3 " + b, "f:2: unbalanced double quote"}},
		"a row without an address": {a + ",1\n,2\n" + b + ",3", "", "", []string{"1 " + a, "3 " + b, "f:2: missing address"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			list, err := readList(tc.text, tc.column, tc.channel)
			if err != nil {
				t.Fatal(err)
			}
			got := []string{}
			for one := range list.Addresses {
				got = append(got, strings.TrimSpace(strings.Join([]string{string(rune('0' + one.Line)), one.Value}, " ")))
			}
			for _, p := range list.Problems {
				got = append(got, p.String())
			}
			for i, want := range tc.want {
				if i < len(got) && strings.HasPrefix(want, "f:") && strings.HasPrefix(got[i], want) {
					got[i] = want // only the prefix of a message is compared
				}
			}
			if d := cmp.Diff(tc.want, got); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

func TestRead_Refused(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ text, column, want string }{
		"empty":                {"", "", "no addresses found"},
		"only a heading":       {"email,reason\n", "", "no addresses found"},
		"only decimal phones":  {"id,phone\n7,+12025550143.0\n", "", "f:2: no addresses found: the phone number ends in .0"},
		"a workbook":           {"PK\x03\x04…", "", "export it as CSV"},
		"no text":              {"a\x00b", "", "is not a text file"},
		"two columns":          {"To,From\nann@example.com,shop@example.com", "", "columns 1 and 2 both contain addresses; select one with -column"},
		"no such column":       {"To,From\nann@example.com,shop@example.com", "cc", `no column "cc"; set -column to a header name or a number from 1 to 2`},
		"two columns of names": {"A <a@example.com>;S <s@example.com>;\nB <b@example.com>;S <s@example.com>;", "", "columns 1 and 2"},
		"truncated JSON":       {"[\"a@example.com\",\n\"b@exa", "", "f:2: invalid JSON"},
		"unclosed JSON":        {`["a@example.com"`, "", "f:1: invalid JSON"},
		"two JSON fields":      {`[{"to":"a@example.com","from":{"email":"s@example.com"}}]`, "", `fields "from.email" and "to"`},
		"no such JSON field":   {`[{"to":"a@example.com"}]`, "cc", `no field "cc"`},
		"an empty JSON page":   {`{"items":[],"paging":{"next":"https://example.com/2"}}`, "", "no email addresses"},
		"column too far":       {"ann@example.com", "2", "from 1 to 1"},
		"tokens, no -channel":  {"fGh-1:APA\nfGh-2:APA", "", "no addresses found"},
	} {
		if _, err := readList(tc.text, tc.column, ""); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", name, err, tc.want)
		}
	}
}

// For any input, reading terminates, and addresses are in file order with correct line numbers.
func TestRead_AnyText(t *testing.T) {
	t.Parallel()
	parts := []string{"a@b.example", "+15555550100", "x", "\"", "\"\"", "\n", "\n", "\r\n", ",", ";", "\t", "|", " ", "sep=;", "<", ">", "=", "\ufeff"}
	random := rand.New(rand.NewPCG(1, 2))
	for range testkit.Size(2_000, 20_000) {
		var b strings.Builder
		for range random.IntN(16) {
			b.WriteString(parts[random.IntN(len(parts))])
		}
		list, err := readList(b.String(), "", "")
		if err != nil {
			continue
		}
		last, lines := 0, strings.Split(b.String(), "\n")
		for one := range list.Addresses {
			// An address in a multi-line cell is reported at the first line of its row.
			if one.Line < last || one.Line > len(lines) || !strings.Contains(strings.Join(lines[one.Line-1:], "\n"), one.Value) {
				t.Fatalf("%q: got %+v after line %d", b.String(), one, last)
			}
			last = one.Line
		}
	}
}

func TestRead_Notes(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ text, column, want string }{
		{"a@example.com,s@example.com\nb@example.com,s@example.com", "1", "f:1: ignored 2 addresses in column 2"},
		{"a@example.com,550 a@example.com: contact p@example.com.", "", "f:1: ignored 1 address in column 2"},
		{`[{"email":"a@example.com","sender":"s@example.com"}]`, "", `f:1: ignored 1 address in field "sender"`},
		{`{"emails":["a@example.com"],"NextToken":"x"}`, "", "f:1: the export has a NextToken; import its remaining pages too"},
		{`{"emails":["a@example.com"],"NextToken":"x"} {"emails":["b@example.com"]}`, "", ""},
	} {
		list, err := readList(tc.text, tc.column, "")
		if err != nil || len(list.Problems) > 0 || strings.Join(list.Notes, "\n") != tc.want {
			t.Errorf("%s: got %+v, %v, want only the note %q", tc.text, list, err, tc.want)
		}
	}
}

// Unless the import fails, every address is either imported or counted in a note.
func TestRead_NoSilentDrops(t *testing.T) {
	t.Parallel()
	forms := []string{"%s", "%s", "<%s>", "Ann <%s>", `"Lee, Ann" <%s>`, "Lee, Ann <%s>", `"%s"`, `"%s`, `%s"`, "%s (Ann)", "7,%s"}
	separators := []string{"\n", "\n", "\n", ",", ", ", ";", ";\n", " ", "\t", "|"}
	random := rand.New(rand.NewPCG(3, 4))
	for range testkit.Size(1_000, 10_000) {
		var b strings.Builder
		want := 1 + random.IntN(5)
		for i := range want {
			fmt.Fprintf(&b, forms[random.IntN(len(forms))], fmt.Sprintf("u%d@example.com", i))
			b.WriteString(separators[random.IntN(len(separators))])
		}
		list, err := readList(b.String(), "", "")
		if err != nil || len(list.Problems) > 0 {
			continue
		}
		got := list.Count
		for _, note := range list.Notes {
			var line, ignored int
			if _, err := fmt.Sscanf(note, "f:%d: ignored %d", &line, &ignored); err == nil {
				got += ignored
			}
		}
		if got != want {
			t.Fatalf("%q: got %+v, want %d addresses accounted for", b.String(), list, want)
		}
	}
}

// encodeUTF16 encodes s with a byte-order mark, as Excel and PowerShell do.
func encodeUTF16(s string) string {
	s, _ = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s)
	return s
}
