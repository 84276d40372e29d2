package keyfile

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func generatePEMKey(t *testing.T) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

func toBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// storedForms returns the values that an ASCII file can become in an environment variable.
func storedForms(file string) map[string]string {
	crlf := strings.ReplaceAll(file, "\n", "\r\n")
	escaped := strings.ReplaceAll(file, "\n", `\n`)
	wrapped := regexp.MustCompile(`.{76}`).ReplaceAllString(toBase64(file), "$0\n")
	utf16 := "\xff\xfe" + strings.Join(strings.Split(crlf, ""), "\x00") + "\x00"
	return map[string]string{
		"unchanged":                file,
		"no final line break":      strings.TrimSpace(file),
		"CRLF":                     crlf,
		"byte-order mark":          "\ufeff" + crlf,
		"indented":                 "  " + strings.ReplaceAll(file, "\n", "\n  "),
		"spaces for line breaks":   strings.ReplaceAll(file, "\n", " "),
		"no line breaks":           strings.ReplaceAll(file, "\n", ""),
		`literal \n`:               escaped,
		`literal \r\n`:             strings.ReplaceAll(file, "\n", `\r\n`),
		"single quotes":            "'" + file + "'\n",
		"double quotes":            `"` + escaped + `"`,
		"JSON string":              strconv.Quote(file),
		"base64":                   toBase64(file),
		"base64 in quotes":         `"` + toBase64(file) + `"`,
		"base64 with line breaks":  wrapped + "\n",
		"base64 with spaces":       strings.ReplaceAll(wrapped, "\n", " "),
		`base64 with literal \n`:   strings.ReplaceAll(wrapped, "\n", `\n`),
		"base64url, unpadded":      base64.RawURLEncoding.EncodeToString([]byte(file)),
		"base64 of a Windows file": toBase64("\ufeff" + crlf),
		"base64 of UTF-16":         toBase64(utf16),
		`base64 of literal \n`:     toBase64(escaped),
	}
}

func TestDecode_PEM(t *testing.T) {
	t.Parallel()
	key := generatePEMKey(t)
	forms := storedForms(key)
	forms["escaped twice"] = strings.ReplaceAll(key, "\n", `\\n`)
	forms["body only"] = strings.Split(key, "-----")[2]
	for name, value := range forms {
		if got := string(Decode(value)); got != key {
			t.Errorf("%s: got %q, want %q", name, got, key)
		}
	}
}

func TestDecode_JSON(t *testing.T) {
	t.Parallel()
	want := map[string]string{"private_key": generatePEMKey(t), "file": `C:\tokens\"a"`}
	file, err := json.MarshalIndent(want, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	forms := storedForms(string(file) + "\n")
	forms["expanded escapes"] = strings.ReplaceAll(string(file), `\n`, "\n")
	for name, value := range forms {
		var got map[string]string
		if err := json.Unmarshal(Decode(value), &got); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
}

func TestDecode_WrongValues(t *testing.T) {
	t.Parallel()
	key := generatePEMKey(t)
	firstLine, _, _ := strings.Cut(key, "\n")
	for value, want := range map[string]string{
		`""`:                    "empty",
		"AuthKey.p8":            None,
		"run/secrets/apns":      None,
		firstLine:               "malformed PEM (check its line breaks)",
		toBase64(key)[:76]:      "malformed PEM (check its line breaks)",
		"{":                     "malformed JSON",
		toBase64(`{"web": {}}`): "an OAuth client secret",
	} {
		if got := Kind(Decode(value)); got != want {
			t.Errorf("%q: got %s, want %s", value, got, want)
		}
	}
}
