package config

import (
	"path/filepath"
	"testing"
)

func TestReadLocalKey(t *testing.T) {
	t.Parallel()
	const tls = "tls: {cert_file: c.pem, key_file: k.pem}\n"
	for name, tt := range map[string]struct {
		config, server string
		isUsed         bool
	}{
		"default address":       {"", "http://127.0.0.1:8080", true},
		"localhost":             {"", "http://LocalHost:8080", true},
		"error elsewhere":       {"claims: ${UNSET}\nlogg: {}\n", "http://127.0.0.1:8080", true},
		"address in a variable": {"listen: {http: '${LISTEN}'}", "http://127.0.0.1:9000", true},
		"every interface":       {"listen: {http: '0.0.0.0:8080'}", "http://127.0.0.1:8080", true},
		"no host":               {"listen: {http: ':80'}", "http://[::1]", true},
		"private address":       {"listen: {http: '192.0.2.1:8080'}", "http://192.0.2.1:8080", true},
		"TLS":                   {tls, "https://localhost:8080", true},

		"other port":             {"", "http://127.0.0.1:8081", false},
		"other loopback address": {"", "http://127.0.0.2:8080", false},
		"other host":             {"", "http://notify.example.com:8080", false},
		"address as the user":    {"", "http://127.0.0.1:8080@notify.example.com", false},
		"other host, no host":    {"listen: {http: ':8080'}", "http://notify.example.com:8080", false},
		"moved listener":         {"listen: {http: '127.0.0.1:9000'}", "http://127.0.0.1:8080", false},
		"unset variable":         {"listen: {http: '${UNSET}'}", "http://127.0.0.1:8080", false},
		"invalid YAML":           {"listen: {http: '127.0.0.1:9000'", "http://127.0.0.1:8080", false},
		"wrong type":             {"listen: 9000", "http://127.0.0.1:8080", false},
		"plain HTTP to TLS":      {tls, "http://127.0.0.1:8080", false},
	} {
		dir := writeFiles(t, map[string]string{FileName: tt.config, LocalKeyFileName: "\ufeffntk_local\r\n"})
		getenv := func(name string) string { return map[string]string{"LISTEN": "127.0.0.1:9000"}[name] }
		key, err := ReadLocalKey(filepath.Join(dir, FileName), tt.server, getenv)
		if want := map[bool]string{true: "ntk_local"}[tt.isUsed]; key != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", name, key, err, want)
		}
	}
}

func TestReadLocalKey_NeedsBothFiles(t *testing.T) {
	t.Parallel()
	for _, only := range []string{FileName, LocalKeyFileName} {
		file := filepath.Join(writeFiles(t, map[string]string{only: "# text\n"}), FileName)
		if key, err := ReadLocalKey(file, "http://127.0.0.1:8080", testEnv); key != "" || err != nil {
			t.Errorf("with only %s: got %q, %v; want no key", only, key, err)
		}
	}
}
