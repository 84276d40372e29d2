package config

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// Loading allocates memory in proportion to the number of types. The test is not parallel, because
// the count covers the whole process.
func TestLoad_ManyTypes(t *testing.T) {
	allocated := func(types int) uint64 {
		files := map[string]string{FileName: "channels: {email: {main: {smtp: 'smtp://127.0.0.1:2525', from: a@example.com}}}\n"}
		for i := range types {
			files[fmt.Sprintf("policies/type_%d.yaml", i)] = "order: claim_first\nchannels: [{channel: email}]\n"
			files[fmt.Sprintf("templates/type_%d/email.yaml", i)] = "subject: a\ntext: b\n"
		}
		p := loadProject(t, Sources{File: filepath.Join(writeFiles(t, files), FileName)})
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		problems := p.crossCheck(true).found
		runtime.ReadMemStats(&after)
		if len(problems) > 0 {
			t.Fatal(problems[0])
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	if few, many := allocated(20), allocated(200); many > 15*few {
		t.Errorf("checking 200 types allocated %d bytes, and 20 types %d", many, few)
	}
}

func TestLoad_ManyAPIKeys(t *testing.T) {
	t.Parallel()
	const keys = 10_000
	var file strings.Builder
	file.WriteString("api_keys:\n")
	for i := range keys {
		fmt.Fprintf(&file, "  - {name: key-%d, tenant: tenant-%[1]d, scopes: [send, read], sha256: \"%064[1]x\"}\n", i)
	}
	dir := writeFiles(t, map[string]string{FileName: file.String(), "policies/.keep": "", "templates/.keep": ""})
	if p := loadProject(t, Sources{File: filepath.Join(dir, FileName)}); len(p.APIKeys) != keys {
		t.Errorf("got %d API keys and the problems %v", len(p.APIKeys), p.Problems)
	}
}
