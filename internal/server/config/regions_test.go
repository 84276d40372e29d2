package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRegions_Validation(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"valid": `
region: eu
regions: {eu: {url: "https://eu.example.com/"}, us: {url: "http://us.internal:8080/notify"}}
tenants: {default: {home: us}}`,
		"only a name": "region: eu\ntenants: {default: {home: eu}}",
		"bad name":    "region: EU # want: region: ",
		"no name": `
regions: {eu: {url: "https://eu.example.com"}} # want: regions: requires region, the name of this installation's region
tenants: {default: {home: eu}} # want: tenants.default.home: `,
		"typo": `
region: ue # want: region: "ue" is not in regions; add it there, or use one of: eu
regions: {eu: {url: "https://eu.example.com"}}`,
		"unknown home": `
region: eu
tenants: {default: {home: us}} # want: tenants.default.home: unknown region "us"; allowed: eu`,
		"shared URL": `
region: eu
regions: {eu: {url: "https://example.com"}, us: {url: "https://example.com/"}} # want: regions.us.url: `,
		"no URL":      "region: eu\nregions: {eu: {}} # want: regions.eu.url: ",
		"no scheme":   "region: eu\nregions: {eu: {url: example.com}} # want: regions.eu.url: ",
		"credentials": "region: eu\nregions: {eu: {url: 'https://a:b@example.com'}} # want: regions.eu.url: ",
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), FileName)
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			_, got, err := Read(file, true, testEnv)
			if err != nil {
				t.Fatal(err)
			}
			compareProblems(t, expectedProblems(t, file), got)
		})
	}
}
