package keyfile

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"strings"

	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/internal/text/textfile"
)

var (
	// spacing matches white space, and line breaks that were escaped once or more.
	spacing = lazyregexp.New(`\s|\\+[nr]`)
	// pemBlock matches the type and body of a PEM block, whatever separates its lines.
	pemBlock = lazyregexp.New(`(?s)-----BEGIN ([A-Z ]+)-----(.*?)-----END [A-Z ]+-----`)
	// jsonPart matches a JSON string, or escaped white space between strings.
	jsonPart = lazyregexp.New(`(?s)"(?:[^"\\]|\\.)*"|\\[nrt]`)
	// standardBase64 converts base64 with either alphabet to the standard one, without padding.
	standardBase64 = strings.NewReplacer("-", "+", "_", "/", "=", "")
	lineEscapes    = strings.NewReplacer("\r", "", "\n", `\n`)
)

// Decode returns the PEM or JSON file that a setting's value contains. Environment variables often cannot hold a file
// unchanged, so the value may be quoted or in base64, and its line breaks may be escaped or lost. Decode does not
// validate the file.
func Decode(value string) []byte {
	text := unquote(value)
	if decoded, ok := decodeBase64(text); ok {
		// The body of a PEM key, without its first and last line, is base64 too.
		if _, err := x509.ParsePKCS8PrivateKey(decoded); err == nil {
			return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: decoded})
		}
		if Kind(decoded) != None {
			text = unquote(string(decoded))
		}
	}
	if strings.HasPrefix(text, "{") {
		return restoreJSON(text)
	}
	return restorePEM(text)
}

// unquote removes a byte-order mark, the surrounding white space and quotes, and the escapes of a JSON string.
func unquote(value string) string {
	text := strings.Trim(string(textfile.Unmarked([]byte(value))), " \t\r\n\"'")
	var unescaped string
	if json.Unmarshal([]byte(`"`+text+`"`), &unescaped) == nil {
		return strings.TrimSpace(unescaped)
	}
	return text
}

func decodeBase64(text string) (decoded []byte, ok bool) {
	decoded, err := base64.RawStdEncoding.DecodeString(standardBase64.Replace(spacing.ReplaceAllString(text, "")))
	return decoded, err == nil
}

// restoreJSON escapes the line breaks inside strings, and removes the escaped ones outside them. Valid JSON has neither.
func restoreJSON(text string) []byte {
	return []byte(jsonPart.ReplaceAllStringFunc(text, func(part string) string {
		if strings.HasPrefix(part, `"`) {
			return lineEscapes.Replace(part)
		}
		return " "
	}))
}

// restorePEM returns the first PEM block in text with its line breaks, or text if there is none.
func restorePEM(text string) []byte {
	if found := pemBlock.FindStringSubmatch(text); found != nil {
		if body, ok := decodeBase64(found[2]); ok {
			return pem.EncodeToMemory(&pem.Block{Type: found[1], Bytes: body})
		}
	}
	return []byte(text)
}
