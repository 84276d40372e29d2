package templates

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/internal/text/textfile"
)

// SharedFolder holds the layouts and partials that all message types can use, and the wording of the unsubscribe page.
const SharedFolder = "_shared"

// includeName matches the names of layouts, partials and HTML files. It excludes paths,
// so that a template cannot name a file outside the templates folder.
var includeName = lazyregexp.New(`^[\pL\pN_][\pL\pM\pN_. -]*\.(?i:html?|txt|css)$`)

// searchPath returns the folders in which t's files are looked up, most specific first.
func (l *loader) searchPath(t *Template) []string {
	var dirs []string
	for _, name := range []string{t.Name, SharedFolder} {
		dir := path.Join(l.root, name)
		entries := l.listVisible(dir)
		for _, locale := range fallbackLocales(foldLocale(t.Locale)) {
			for _, e := range entries {
				if strings.EqualFold(e.Name(), locale) && localeName.MatchString(e.Name()) {
					dirs = append(dirs, path.Join(dir, e.Name()))
				}
			}
		}
		dirs = append(dirs, dir)
	}
	return dirs
}

// readInclude reads a layout, partial or HTML file that t refers to at the given position. Files that no template
// refers to are never read.
func (l *loader) readInclude(t *Template, name string, at position) (source, *sourceError) {
	if !includeName.MatchString(name) {
		return source{}, at.errorf("invalid file name %q: use the name of an .html, .txt or .css file, without a folder", name)
	}
	dirs := l.searchPath(t)
	for _, dir := range dirs {
		file := path.Join(dir, name)
		s, exists, err := l.readSource(file, at)
		if !exists {
			continue
		}
		l.opened[file] = true
		l.included[file], l.included[path.Join(l.root, t.Name, name)] = true, true
		return s, err
	}
	return source{}, at.errorf("file %q not found in %s", name, strings.Join(dirs, ", "))
}

// readSource reads a file that a template refers to at the given position.
func (l *loader) readSource(file string, at position) (s source, exists bool, _ *sourceError) {
	if s, ok := l.shared[file]; ok {
		return s, true, nil
	}
	info, err := fs.Stat(l.fsys, file)
	if errors.Is(err, fs.ErrNotExist) {
		return s, false, nil
	}
	if err == nil && (!info.Mode().IsRegular() || info.Size() > maxSource) {
		return s, true, at.errorf("%s must be a regular file of at most %d bytes", file, maxSource)
	}
	b, err := fs.ReadFile(l.fsys, file)
	if err != nil {
		return s, true, at.errorf("%s cannot be read: %v", file, err)
	}
	b, err = textfile.UTF8(b)
	if invalid, ok := errors.AsType[*textfile.Error](err); ok {
		return s, true, position{file, invalid.Line}.errorf("%s", invalid.Problem)
	}
	// Normalize line endings as YAML does, so that the output is the same on Windows.
	text := strings.ReplaceAll(strings.ReplaceAll(string(b), "\r\n", "\n"), "\r", "\n")
	s = source{text: text, file: file, lineAt: func(n int) int { return n }}
	if strings.HasPrefix(file, path.Join(l.root, SharedFolder)+"/") {
		l.shared[file] = s
	}
	return s, true, nil
}

// warnUnusedTranslations warns about each translation of an included file that no template of its locale uses.
func (l *loader) warnUnusedTranslations() {
	if slices.ContainsFunc(l.problems, func(p strictyaml.Problem) bool { return !p.Warning }) {
		return // a template with errors may not have opened all its files
	}
	for _, file := range l.translations {
		if original := path.Join(file, "../..", path.Base(file)); l.included[original] && !l.included[file] {
			l.addError(file, "file ignored: no template of this locale uses it; add a template such as email.yaml to this folder")
			l.problems[len(l.problems)-1].Warning = true
		}
	}
}

const (
	emailKind     = Kind(notifier.ChannelEmail)
	usualHTMLFile = "email.html"
)

// findUnusedHTML records, for Lint, each email.html that its author probably expects to be sent without html_file.
func (l *loader) findUnusedHTML() {
	for _, t := range l.set.All() {
		file := path.Join(path.Dir(t.File), usualHTMLFile)
		if t.Kind != emailKind || l.opened[file] {
			continue
		}
		if _, err := fs.Stat(l.fsys, file); err == nil {
			t.unusedHTML = file
		}
	}
}

// describePosition returns a position for an API error, without the server's directory layout.
func (t *Template) describePosition(at position) string {
	if at.file == t.File {
		return fmt.Sprintf("line %d", at.line)
	}
	return fmt.Sprintf("%s:%d", strings.TrimPrefix(at.file, t.root+"/"), at.line)
}
