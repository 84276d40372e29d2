package table

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
)

func TestReader(t *testing.T) {
	const text = "sep=;\nCustomers\n\nid;name;\n=\"007\"; Zoë ;\n;;\n2;\"a;\n\"\"b\"\"\"\nid;name\n3;\"oops\n4;27\" screen;x\"\"\n"
	want := []string{"titles [2]", `5 ["007" "Zoë"] <nil>`, `7 ["2" "a;\n\"b\""] <nil>`, "10 [] unbalanced double quote", `11 ["4" "27\" screen" "x\"\""] <nil>`}
	utf16, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	if _, err := w.Write([]byte(utf16)); errors.Join(err, w.Close()) != nil {
		t.Fatal("cannot compress")
	}
	for name, file := range map[string]string{"plain": text, "UTF-16": utf16, "gzip": compressed.String(),
		"CRLF": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r")} {
		decoded, err := Decode(iotest.OneByteReader(strings.NewReader(file)))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		r := NewReader(decoded)
		titles, err := r.FindHeader(func(header []string) error {
			if !slices.Contains(header, "id") {
				return errors.New("no id")
			}
			return nil
		})
		got := []string{fmt.Sprint("titles ", titles)}
		for row := range r.Rows {
			got = append(got, fmt.Sprintf("%d %q %v", row.Line, row.Filled(), row.Err))
		}
		if diff := cmp.Diff(want, got); diff != "" || err != nil || r.Err() != nil {
			t.Errorf("%s: %v, %v (-want +got):\n%s", name, err, r.Err(), diff)
		}
	}
}
