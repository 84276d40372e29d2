package api

import (
	"net/http"

	spec "github.com/notifier/notifier/api"
)

// serveOpenAPI serves /openapi.json. It requires no API key, because the document has no secrets
// and code generators fetch it.
func (h *handler) serveOpenAPI(w *recorder, _ *http.Request) error {
	writeResponse(w, http.StatusOK, "application/json", spec.OpenAPI)
	return nil
}
