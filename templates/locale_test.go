package templates

import (
	"slices"
	"testing"
)

// Every platform's spelling of a locale finds the folders for its language.
func TestFallbackLocales(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		locale  string
		folders []string // the result must include these
	}{
		{"pt_BR", []string{"pt-br", "pt", ""}},
		{"PT-br.UTF-8", []string{"pt-br", "pt", ""}},
		{"zh-Hant_TW", []string{"zh-hant-tw", "zh-tw", "zh-hant", "zh", ""}},
		{"zh_TW_#Hant", []string{"zh-hant-tw", "zh-tw", "zh-hant", "zh", ""}},
		{"zh__#Hans", []string{"zh-hans", "zh", ""}},
		{"zh_TW", []string{"zh-tw", "zh-hant-tw", "zh-hant", "zh", ""}},
		{"iw_IL", []string{"iw-il", "he-il", "iw", "he", ""}},
		{"in-ID", []string{"in-id", "id-id", "in", "id", ""}},
		{"nb-NO", []string{"nb-no", "no-no", "nb", "no", ""}},
		{"th_TH_TH_#u-nu-thai", []string{"th-th-th", "th-th", "th", ""}},
		{"en_US@calendar=japanese", []string{"en-us", "en", ""}},
		{"-", []string{""}},
	} {
		got := fallbackLocales(foldLocale(tc.locale))
		for _, folder := range tc.folders {
			if !slices.Contains(got, folder) {
				t.Errorf("%s: served by %q, want %q among them", tc.locale, got, folder)
			}
		}
		if got[0] != tc.folders[0] || got[len(got)-1] != "" {
			t.Errorf("%s: served by %q, want %q first and none last", tc.locale, got, tc.folders[0])
		}
	}
	if got := fallbackLocales("zh-hans-tw"); slices.Contains(got, "zh-tw") {
		t.Errorf("zh-Hans-TW is served by %q, want none in the other script", got)
	}
}
