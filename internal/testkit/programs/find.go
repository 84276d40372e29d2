package programs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// ErrMissing reports that a program is not installed.
var ErrMissing = errors.New("missing test program")

// serversVariable names a directory, such as the bin of a conda environment, with other versions of both Postgres and
// Redis. If it is set, the installed ones are not used.
const serversVariable = "NOTIFIER_TEST_SERVERS"

// System is a machine on which the tests run. The zero value is this machine.
type System struct {
	// Thorough makes Install include the programs that only "make thorough" needs.
	Thorough bool

	root string // precedes every fixed path
}

// Find returns the path of a program. If it is not installed, the error wraps ErrMissing and explains how to install it.
func (s System) Find(program string) (string, error) {
	d, ok := findDependency(program)
	if !ok {
		return "", fmt.Errorf("%s is not listed in package programs", program)
	}
	if dir := os.Getenv(serversVariable); dir != "" && (d.name == redis || d.name == postgres) {
		return findInDir(dir, program)
	}
	for _, candidate := range s.listCandidates(d, program) {
		path, err := exec.LookPath(candidate)
		if err != nil || d.name == browser && isSnap(path) {
			continue
		}
		return path, nil
	}
	return "", fmt.Errorf("%w %s; to install it: %s", ErrMissing, program, s.installHint(d))
}

// findInDir never returns ErrMissing, because a mistyped directory must not skip the tests that it was meant for.
func findInDir(dir, program string) (string, error) {
	if !filepath.IsAbs(dir) {
		return "", fmt.Errorf("%s is %q, but must be an absolute path", serversVariable, dir)
	}
	path, err := exec.LookPath(filepath.Join(dir, program))
	if err != nil {
		return "", fmt.Errorf("%s must name a directory with the programs of Postgres and Redis: %w", serversVariable, err)
	}
	return path, nil
}

// listCandidates returns the names and paths under which systems install a program, in order of preference.
func (s System) listCandidates(d dependency, program string) []string {
	switch d.name {
	case postgres:
		if dir := s.findPostgresDir(); dir != "" {
			return []string{filepath.Join(dir, program)}
		}
		return []string{program}
	case browser:
		// Chrome comes first, because Chromium cannot start its sandbox on GitHub's Ubuntu runners.
		return []string{
			"google-chrome", "google-chrome-stable", "chromium", "chromium-browser",
			s.root + "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
			s.root + "/Applications/Chromium.app/Contents/MacOS/Chromium",
		}
	}
	return []string{program, s.root + "/usr/sbin/" + program} // a regular user's PATH lacks /usr/sbin on Debian
}

// findPostgresDir returns the directory of the newest server that is installed outside the PATH, or "" if there is none.
func (s System) findPostgresDir() string {
	var servers []string
	for _, pattern := range []string{
		"/usr/lib/postgresql/*", "/usr/pgsql-*",
		"/opt/homebrew/opt/postgresql@*", "/usr/local/opt/postgresql@*", "/home/linuxbrew/.linuxbrew/opt/postgresql@*",
	} {
		found, _ := filepath.Glob(s.root + pattern + "/bin/postgres") // the patterns are well formed
		servers = append(servers, found...)
	}
	if len(servers) == 0 {
		return ""
	}
	return filepath.Dir(slices.MaxFunc(servers, func(a, b string) int { return postgresVersion(a) - postgresVersion(b) }))
}

var digits = regexp.MustCompile(`\d+`)

// postgresVersion returns the major version in a path such as /usr/pgsql-15/bin/postgres, or 0 if it has none.
func postgresVersion(path string) int {
	dir := filepath.Base(filepath.Dir(filepath.Dir(path)))
	version, _ := strconv.Atoi(digits.FindString(dir))
	return version
}

// isSnap reports whether path is a snap or a script that starts one. A snap cannot use the tests' temporary directories.
func isSnap(path string) bool {
	const snapDir = "/snap/bin/"
	if strings.Contains(path, snapDir) {
		return true
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 4096))
	return bytes.Contains(head, []byte(snapDir))
}

// listMissing returns the dependencies that lack any of their programs.
func (s System) listMissing() ([]dependency, error) {
	var missing []dependency
	for _, d := range listDependencies() {
		if d.thorough && !s.Thorough {
			continue
		}
		for _, program := range d.programs {
			_, err := s.Find(program)
			if errors.Is(err, ErrMissing) {
				missing = append(missing, d)
				break
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return missing, nil
}
