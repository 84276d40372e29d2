package recipients

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// describeRecipients returns one line per row, followed by the error that ended reading.
func describeRecipients(src io.Reader, columns *Columns) (lines []string) {
	f, err := Open("f", src, columns)
	if err == nil {
		for row := range f.Rows {
			lines = append(lines, fmt.Sprint(row.Line, " ", cmp.Or(string(row.Item), fmt.Sprint(row.Err))))
		}
		err = f.Err()
	}
	if err != nil {
		lines = append(lines, err.Error())
	}
	return lines
}

func TestFile(t *testing.T) {
	t.Parallel()
	const (
		to     = `"to":{"email":[{"address":"a@example.com"}]}}`
		ann    = `{"recipient":"u1",` + to
		header = "recipient,email,text\n"
		row    = "u1,a@example.com\n"
	)
	withData := func(data string) string { return `{"data":{` + data + `},` + ann[1:] }
	withText := func(text string) string { return `{"cells":["text"],` + withData(`"text":` + text)[1:] }
	repaired := withData(`"text":"a` + "\ufffd" + `"`)
	const halfPair = "invalid JSON: invalid surrogate pair"
	const two = `2 {"recipient":"u1","to":{"email":[{"address":"a@example.com"},{"address":"b@example.com"}]}}`
	for _, tt := range []struct {
		name, text, column, ignore string
		want                       []string // prefixes
	}{
		{name: "Excel", text: "\ufeffsep=;\r\nCustomers;;\r\n\r\nRecipient;E-Mail;\r\n;;\r\n=\"u1\"; Ann <a@example.com> ;", want: []string{"6 " + ann}},
		{name: "UTF-16", text: "\xff\xfe" + strings.Join(strings.Split("recipient\temail\ru1\ta@example.com\r", ""), "\x00") + "\x00", want: []string{"2 " + ann}},
		{name: "concatenated", text: header + row + "\ufeff" + header + row, want: []string{"2 " + ann, "4 " + ann}},
		{name: "variable names", text: "recipient,email,First Name,lastName,data.phone\nu1,a@example.com,A,B,007", want: []string{`2 {"cells":["first_name","lastName","phone"],` + withData(`"first_name":"A","lastName":"B","phone":"007"`)[1:]}},
		{name: "attachment without -attach-dir", text: "recipient,email,Attachment\nu1,a@example.com,cv.pdf", want: []string{`2 {"cells":["attachment"],` + withData(`"attachment":"cv.pdf"`)[1:]}},
		{name: "markup", text: header + "u1,a@example.com,hi <b>", want: []string{"2 " + withText(`"hi \u003cb\u003e"`)}},
		{name: "line breaks", text: header + "u1,a@example.com,\"a\r\n\r\n\"\"b\"\"\"\n" + row, want: []string{"2 " + withText(`"a\n\n\"b\""`), "5 " + ann}},
		{name: "inches", text: header + "u1,a@example.com,27\" screen\n" + row, want: []string{"2 " + withText(`"27\" screen"`), "3 " + ann}},
		{name: "unclosed quote", text: header + "u2,b@example.com,\"oops\n" + row + row, want: []string{"2 unbalanced", "3 " + ann, "4 " + ann}},
		{name: "bad rows", text: header + "u2,b@example.com,Lee, Ann\nu3,c@example.com,Zo\xeb\n1.23457E+11,d@example.com\n" + row,
			want: []string{"2 the row has 4 values", "3 the file is not UTF-8", "4 recipient 1.23457E+11 was rounded", "5 " + ann}},
		{name: "address list", text: header + "u1,a@example.com; b@example.com\nu1,\"ann,lee@example.com\"", want: []string{
			two, `3 {"recipient":"u1","to":{"email":[{"address":"ann,lee@`}},
		{name: "flags", text: "User ID,email,Notes\nu1,a@example.com,#REF!", column: "recipient=user id", ignore: "notes", want: []string{"2 " + ann}},
		{name: "not UTF-8 in a skipped column", text: header + "u1,a@example.com,\xff", ignore: "text", want: []string{"2 the file is not UTF-8"}},
		// A number's first row has the same dedupe_id as in release 0.6.0, so resuming its upload sends nothing twice.
		{name: "spellings of a number as ID", text: "SMS\n+44 07700 900123\n+447700900123\n+225 (0)1 23 45 67 89\n+2250123456789\n+447700900124", column: "recipient=sms", want: []string{
			`2 {"dedupe_id":"+4407700900123",`, `3 {"dedupe_id":"+4407700900123",`, `4 {"dedupe_id":"+225123456789",`, `5 {"dedupe_id":"+225123456789",`, `6 {"recipient"`}},
		{name: "IDs that look like numbers", text: "recipient,email\n+4407700900123,a@example.com\n+447700900123,b@example.com", want: []string{`2 {"recipient"`, `3 {"recipient"`}},
		{name: "address as ID", text: "Email\nA@Example.com", column: "recipient=email", want: []string{`2 {"dedupe_id":"a@example.com","recipient":"A@Example.com","to":{"email"`}},
		{name: "-column replaces", text: "recipient,Email,Billing\nu1,b@example.com,a@example.com", column: "email=billing", want: []string{"2 " + ann}},
		{name: "Postgres array", text: header + `u1,"{a@example.com,NULL,""Bob <b@example.com>""}"`, want: []string{two}},
		{name: "JSON array in a cell", text: header + `u1,"[""a@example.com"",{""address"":""b@example.com""}]"`, want: []string{two}},
		{name: "missing values", text: header + "u1,a@example.com,\\N\nu1,a@example.com,#N/A", want: []string{"2 " + ann, "3 " + ann}},
		{name: "destroyed values", text: header + "u1,a@example.com,#REF!\nu1,a@example.com,1.23457E+11", want: []string{`2 column "text": the value is a spreadsheet error`, `3 column "text": a spreadsheet has rounded`}},
		{name: "duplicate column", text: "recipient,email,Recipient\nu1,a@example.com,u2", want: []string{"2 several columns set recipient"}},
		{name: "repeated address column", text: "May\nrecipient,email,email\nu1,a@example.com,b@example.com", want: []string{`f:2: columns "email" and "email" both`}},
		{name: "synonyms", text: "recipient,Phone,sms\n", want: []string{`f:1: columns "Phone" and "sms" both hold sms`}},
		{name: "synonyms in JSON", text: `{"recipient":"u1","email":"a@example.com","emailAddress":"b@example.com"}`, want: []string{`1 columns "email" and "emailAddress"`}},
		{name: "repeated -column header", text: "recipient,To,to\n", column: "email=to", want: []string{`f:1: columns "To" and "to"`}},
		{name: "one of two selected", text: "recipient,email,Email Address\nu1,a@example.com,b@example.com", column: "email=email", want: []string{"2 " + ann}},
		{name: "both selected", text: "recipient,email,work\nu1,a@example.com,b@example.com", column: "email=email,email=work", want: []string{two}},
		{name: "JSON Lines", text: ann + "\n\n" + `{"recipient":"u1","email":"a@example.com","n":1.50}` + "\n{\"a\":\n7\n{\"a\":1,\"a\":2}",
			want: []string{"1 " + ann, "3 " + withData(`"n":1.50`), "4 invalid JSON", "5 expected a JSON object", "6 invalid JSON"}},
		{name: "API format is unchanged", text: `{"recipient":"team <7>",` + to, want: []string{`1 {"recipient":"team <7>",` + to}},
		{name: "brackets in an ID", text: header + "team <7>,a@example.com", want: []string{`2 {"recipient":"team \u003c7\u003e"`}},
		{name: "half an emoji in a variable", ignore: "notes", text: withData(`"text":"a\ud83d"`) + `
			{"recipient":"u1","email":"a@example.com","text":"a\ud83d","notes":"\ud83d"}
			{"recipient":"u1","email":"a@example.com","data":{"text":"a\ud83d"}}`,
			want: []string{"1 " + repaired, "2 " + repaired, "3 " + repaired}},
		{name: "half an emoji in an ID, address or name", column: "recipient=user,data.name=user", text: `{"user":"u\ud83d","email":"a@example.com"}
			{"user":"u1","email":"a\ud83d@example.com"}
			{"user":"u1","email":"a@example.com","text\ud83d":"a"}
			{"recipient":"u1","to":{"email":"a\ud83d@example.com"}}`,
			want: []string{"1 " + halfPair, "2 " + halfPair, "3 " + halfPair, "4 " + halfPair}},
		{name: "half an emoji in an ID that -ignore does not skip", ignore: "recipient", text: `{"recipient":"u\ud83d",` + to, want: []string{"1 " + halfPair}},
		{name: "JSON with a comment", text: "# May\n" + ann, want: []string{"2 " + ann}},
		{name: "JSON array", text: "[" + ann + "]", want: []string{"f is a JSON array"}},
		{name: "no header", text: row, want: []string{`f:1: no column "recipient"`}},
		{name: "no address", text: "Title\nrecipient;contact\n", want: []string{"f:2: no address column"}},
		{name: "wrong -column", text: header, column: "sms=mobile", want: []string{`f:1: no column "mobile"`}},
		{name: "workbook", text: "PK\x03\x04", want: []string{"f: the file is a spreadsheet"}},
		{name: "empty", text: "\n", want: []string{"f is empty"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			columns := &Columns{ignored: strings.Fields(tt.ignore)}
			for column := range strings.FieldsFuncSeq(tt.column, func(r rune) bool { return r == ',' }) {
				if err := columns.Assign(column); err != nil {
					t.Fatal(err)
				}
			}
			got := describeRecipients(iotest.OneByteReader(strings.NewReader(tt.text)), columns)
			if len(got) != len(tt.want) {
				t.Fatalf("got %q, want %q", got, tt.want)
			}
			for i := range got {
				if !strings.HasPrefix(got[i], tt.want[i]) {
					t.Errorf("got %s, want %s", got[i], tt.want[i])
				}
			}
		})
	}
}

// A line truncated by a read error is dropped, because the remainder could be another person's address.
func TestFile_DropsIncompleteLine(t *testing.T) {
	t.Parallel()
	text := "recipient,email" + strings.Repeat("\n", 999) + "u1,a@example.co"
	got := describeRecipients(io.MultiReader(strings.NewReader(text), iotest.ErrReader(errors.New("disk failed"))), &Columns{})
	if len(got) != 1 || got[0] != "f:1000: disk failed" {
		t.Errorf("got %q, want only the read error", got)
	}
}

func TestFile_ColumnNamedExpo(t *testing.T) {
	t.Parallel()
	const address, variable = `"expo":[{"token":"x"}]`, `"data":{"expo":"x"}`
	for _, tt := range []struct {
		header, column string
		usesExpo       bool
		want           string
	}{
		{header: "Expo", want: variable},
		{header: "Expo", usesExpo: true, want: address},
		{header: "Show", column: "expo=show", want: variable},
		{header: "Token", column: "expo=token", usesExpo: true, want: address},
		{header: "data.expo", usesExpo: true, want: variable},
		{header: "Ex PO", usesExpo: true, want: `"data":{"ex_po":"x"}`},
	} {
		columns := &Columns{UsesExpo: func() bool { return tt.usesExpo }}
		if tt.column != "" {
			if err := columns.Assign(tt.column); err != nil {
				t.Fatal(err)
			}
		}
		got := describeRecipients(strings.NewReader("recipient,email,"+tt.header+"\nu1,a@example.com,x"), columns)
		if len(got) != 1 || !strings.Contains(got[0], tt.want) {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
