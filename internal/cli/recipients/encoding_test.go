package recipients

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"
)

func TestCheckEncoding(t *testing.T) {
	t.Parallel()
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	fmt.Fprint(w, "name\nZo\xeb\n")
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		text     string
		wantLine int
	}{
		"characters across buffers":        {strings.Repeat("谢强 Zoë\n", 50_000), 0},
		"UTF-16":                           {"\xff\xfeZ\x00o\x00\xeb\x00", 0},
		"a workbook, which Open reports":   {"PK\x03\x04\xff", 0},
		"Windows-1252 with CR":             {"name\rAnn\rZo\xeb\r", 3},
		"Windows-1252 after a UTF-8 mark":  {"\ufeffname\r\nZo\xeb\r\n", 2},
		"gzipped Windows-1252":             {zipped.String(), 2},
		"half a character on a later line": {strings.Repeat("Ann\n", 50_000) + "\xe8\xb0", 50_001},
	} {
		var want error
		if tc.wantLine > 0 {
			want = fmt.Errorf("f:%d: %w", tc.wantLine, ErrEncoding)
		}
		if got := CheckEncoding("f", strings.NewReader(tc.text)); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
