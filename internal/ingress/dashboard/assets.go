package dashboard

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"strings"
	"time"
)

const assetPath = "/assets/"

// The assets include uPlot 1.6.32, by Leon Sorokin and contributors, with its license.
//
//go:embed assets
var assetFiles embed.FS

type asset struct {
	body []byte
	tag  string
}

func readAssets() map[string]asset {
	all := map[string]asset{}
	err := fs.WalkDir(assetFiles, "assets", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		body, err := assetFiles.ReadFile(name)
		sum := sha256.Sum256(body)
		all[strings.TrimPrefix(name, "assets/")] = asset{body, `"` + hex.EncodeToString(sum[:8]) + `"`}
		return err
	})
	if err != nil {
		panic(err) // embedded files are always readable
	}
	return all
}

// Assets serves the dashboard's style sheets, scripts and icon below /assets/.
func Assets() http.Handler {
	d := &Dashboard{assets: readAssets()}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		SetHeaders(w.Header())
		d.serveAsset(w, r, strings.TrimPrefix(r.URL.Path, assetPath))
	})
}

// serveAsset serves a file without authentication. Browsers must revalidate it, so that an old
// script never runs on new pages after an upgrade.
func (d *Dashboard) serveAsset(w http.ResponseWriter, r *http.Request, name string) {
	file, ok := d.assets[name]
	if !ok || r.Method != http.MethodGet && r.Method != http.MethodHead {
		writeTextError(w, http.StatusNotFound, "file not found")
		return
	}
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("ETag", file.tag)
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(file.body))
}
