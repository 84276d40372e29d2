package api

import (
	"net/http"
	"strconv"
)

// addWarnings adds a Warning header for each text. The code 299 means that a retry would get the same warning.
func addWarnings(w http.ResponseWriter, warnings []string) {
	for _, text := range warnings {
		w.Header().Add("Warning", "299 - "+strconv.QuoteToASCII(text))
	}
}
