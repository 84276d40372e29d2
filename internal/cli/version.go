package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// build is the output of "version -json". Unknown fields are empty.
type build struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	// Time is the commit time in RFC 3339 format.
	Time string `json:"time"`
	// Go is the compiler's version.
	Go   string `json:"go"`
	OS   string `json:"os"`
	Arch string `json:"arch"`
}

func (c command) version(_ context.Context, p *process, args []string) error {
	f := c.flags()
	asJSON := f.Bool("json", false, "print the version information as JSON")
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	b := p.buildInfo()
	if *asJSON {
		return printJSON(p.stdout, b)
	}
	fmt.Fprintf(p.stdout, "notifier %s, commit %s, %s %s/%s\n", cmp.Or(b.Version, "unknown"), cmp.Or(b.Commit, "unknown"), b.Go, b.OS, b.Arch)
	return nil
}

func (p *process) buildInfo() build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = new(debug.BuildInfo)
	}
	b := parseBuildInfo(info, p.version, p.commit)
	b.Go, b.OS, b.Arch = runtime.Version(), runtime.GOOS, runtime.GOARCH
	return b
}

// pseudoVersion matches the commit time and hash that end a Go pseudo-version.
var pseudoVersion = lazyregexp.New(`[-.](\d{14})-([0-9a-f]{12})(\+.*)?$`)

// parseBuildInfo reads version, commit and time. A build from a checkout has VCS
// settings; "go install …@…" has only the module version.
func parseBuildInfo(info *debug.BuildInfo, version, commit string) build {
	b := build{Version: cmp.Or(version, info.Main.Version), Commit: commit}
	notes := map[string]string{}
	for _, s := range info.Settings {
		notes[s.Key] = s.Value
	}
	found, at := notes["vcs.revision"], notes["vcs.time"]
	if m := pseudoVersion.FindStringSubmatch(info.Main.Version); found == "" && m != nil {
		found = m[2]
		if t, err := time.Parse("20060102150405", m[1]); err == nil {
			at = t.Format(time.RFC3339)
		}
	}
	b.Commit = cmp.Or(commit, found)
	// Use the embedded time only if it belongs to the reported commit.
	if strings.HasPrefix(found, b.Commit) || strings.HasPrefix(b.Commit, found) {
		b.Time = at
	}
	return b
}

func printJSON(w io.Writer, v any) error {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(v); err != nil {
		return err
	}
	_, err := io.WriteString(w, escapeControls(text.String()))
	return err
}
