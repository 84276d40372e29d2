package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/textfile"
)

// binaryTypes holds prefixes of the media types that are never text. It omits .doc and .xls, because many programs export
// HTML or XML under those names, and Office opens it.
var binaryTypes = [...]string{
	"application/pdf", "application/zip", "application/x-zip", "application/gzip", "application/epub", "application/vnd.apple.pkpass",
	"application/vnd.openxmlformats-officedocument.", "application/vnd.oasis.opendocument.", "image/", "audio/", "video/",
}

// pdfHeaderRange is how far into a file PDF readers search for its header.
const pdfHeaderRange = 1024

// checkNotErrorPage returns an error if a file's extension names a binary format, but it contains HTML, XML or JSON.
func checkNotErrorPage(name string, content []byte) error {
	extension := filepath.Ext(name)
	if !isBinaryType(mime.TypeByExtension(extension)) || !strings.HasPrefix(http.DetectContentType(content), "text/") {
		return nil
	}
	var format string
	switch text := bytes.TrimSpace(textfile.Unmarked(content)); {
	case json.Valid(text) && (text[0] == '{' || text[0] == '['):
		format = "JSON"
	case bytes.HasPrefix(text, []byte("<")) && !bytes.Contains(text[:min(len(text), pdfHeaderRange)], []byte("%PDF-")):
		format = "HTML or XML"
	default:
		return nil
	}
	return fmt.Errorf("the file is named %s but contains %s, such as an error page; generate it again, or correct its extension", extension, format)
}

func isBinaryType(mediaType string) bool {
	isXML := strings.HasSuffix(mediaType, "+xml") || strings.HasSuffix(mediaType, "-xml")
	return !isXML && slices.ContainsFunc(binaryTypes[:], func(prefix string) bool { return strings.HasPrefix(mediaType, prefix) })
}
