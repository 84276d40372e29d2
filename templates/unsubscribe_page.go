package templates

import (
	"io/fs"
	"path"
	"strings"

	"github.com/notifier/notifier/internal/text/textfile"
	"github.com/notifier/notifier/internal/text/unsubscribepage"
)

// unsubscribeFile holds a project's wording of the unsubscribe page, in SharedFolder or one of its locale folders.
const unsubscribeFile = "unsubscribe.yaml"

// UnsubscribePage returns the wording of the unsubscribe page for an Accept-Language header, with the files
// _shared/[LOCALE/]unsubscribe.yaml applied. Package api calls it; see api.Unsubscriber.
func (s *Set) UnsubscribePage(acceptLanguage string) unsubscribepage.Page {
	return s.unsubscribePages.Choose(acceptLanguage)
}

func (l *loader) loadUnsubscribePages() {
	shared := path.Join(l.root, SharedFolder)
	if !l.isDir(shared) {
		return
	}
	entries := l.listVisible(shared)
	files := l.readUnsubscribeFiles(shared, "", entries)
	for _, e := range entries {
		dir := path.Join(shared, e.Name())
		if e.IsDir() || isLink(e) && l.isDir(dir) {
			files = append(files, l.readUnsubscribeFiles(dir, e.Name(), l.listSharedSubfolder(dir))...)
		}
	}
	catalog, problems := unsubscribepage.Load(files)
	l.set.unsubscribePages = catalog
	l.problems = append(l.problems, problems...)
}

// listSharedSubfolder lists dir. Only a locale folder has to be readable, because a project can keep anything in the others.
func (l *loader) listSharedSubfolder(dir string) []fs.DirEntry {
	if localeName.MatchString(path.Base(dir)) {
		return l.listVisible(dir)
	}
	entries, _ := fs.ReadDir(l.fsys, dir)
	return entries
}

// readUnsubscribeFiles returns the unsubscribe file among the entries of dir, if any, and warns about misnamed ones.
func (l *loader) readUnsubscribeFiles(dir, locale string, entries []fs.DirEntry) (files []unsubscribepage.File) {
	for _, e := range entries {
		file := path.Join(dir, e.Name())
		if e.IsDir() {
			continue
		}
		if e.Name() != unsubscribeFile {
			if resemblesUnsubscribeFile(e.Name()) {
				l.addError(file, "file ignored: the text of the unsubscribe page must be in %s/[LOCALE/]%s; rename it", SharedFolder, unsubscribeFile)
				l.problems[len(l.problems)-1].Warning = true
			}
			continue
		}
		content, err := fs.ReadFile(l.fsys, file)
		if err != nil {
			l.addError(file, "cannot be read: %v", err)
			continue
		}
		files = append(files, unsubscribepage.File{Path: file, Locale: locale, Content: content})
	}
	return files
}

// resemblesUnsubscribeFile matches names such as Unsubscribe.yaml, unsubscribe.yml and unsubscribe.de.yaml.
func resemblesUnsubscribeFile(name string) bool {
	stem, _, _ := strings.Cut(name, ".")
	return strings.EqualFold(stem+".yaml", unsubscribeFile) && (isYAML(name) || textfile.Misnamed(name))
}
