package api

import (
	_ "embed" // for the document
	"net/http"
)

// openAPIDocument describes every route. It is not generated; the tests validate each of their
// requests and responses against it.
//
//go:embed openapi.json
var openAPIDocument []byte

// serveOpenAPI serves /openapi.json. It requires no API key, because the document has no secrets
// and code generators fetch it.
func (h *handler) serveOpenAPI(w *recorder, _ *http.Request) error {
	writeResponse(w, http.StatusOK, "application/json", openAPIDocument)
	return nil
}
