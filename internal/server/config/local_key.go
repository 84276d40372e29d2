package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/notifier/notifier/internal/text/textfile"
)

// LocalKeyFileName is the file beside the configuration that holds an API key for the commands. The server does not read it.
const LocalKeyFileName = "api.key"

// LocalKeyFile returns the path of LocalKeyFileName beside a configuration file, or "" if there is none.
func LocalKeyFile(configFile string) string {
	name := filepath.Join(filepath.Dir(configFile), LocalKeyFileName)
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return name
}

// ReadLocalKey returns the API key in LocalKeyFileName if the configuration beside it listens on server, and otherwise "".
// The key has every scope, so a mistyped or foreign -server must not receive it. Errors elsewhere in the configuration are
// ignored, because the server may be running with an earlier one.
func ReadLocalKey(configFile, server string, getenv func(string) string) (string, error) {
	name := LocalKeyFile(configFile)
	if name == "" {
		return "", nil
	}
	c, _, err := decodeSettings(Sources{File: configFile})
	if err != nil {
		return "", err
	}
	if c.Source == "" || c.unread || c.doc.Unread("listen", "http") {
		return "", nil
	}
	e := &expander{doc: c.doc, dir: filepath.Dir(configFile), getenv: getenv}
	if !listensOn(e.expandString(c.Listen.HTTP, at("listen", "http")), c.TLS.CertFile != "", server) {
		return "", nil
	}
	src, err := os.ReadFile(name)
	if err != nil {
		return "", err
	}
	text, wrong := textfile.UTF8(src)
	if wrong != nil {
		return "", fmt.Errorf("%s: %v", name, wrong)
	}
	return strings.TrimSpace(string(text)), nil
}

// listensOn reports whether requests to the URL server reach a listener of this host.
func listensOn(listen string, hasTLS bool, server string) bool {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return false
	}
	u, err := url.Parse(server)
	if err != nil || (u.Scheme == "https") != hasTLS {
		return false
	}
	if cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]) != port {
		return false
	}
	target := strings.ToLower(u.Hostname())
	if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
		return isLoopback(target)
	}
	resolve := func(name string) string { return cmp.Or(map[string]string{"localhost": "127.0.0.1"}[name], name) }
	return resolve(strings.ToLower(host)) == resolve(target)
}
