package safetemplate

import (
	"slices"
	"strings"
	"testing"
)

func FuzzFindHTMLTokens(f *testing.F) {
	f.Add(strings.Join(usualMarkers[:], "<td>"))
	f.Add("<span><!-- <!--[if mso]> --><!--[if gte mso 9]><![endif]--><")
	f.Add("<STYLE><!--[if mso]></style><ſcript><![endif]--></script><!-- unclosed")
	f.Fuzz(func(t *testing.T, page string) {
		var want []span
		for _, m := range htmlToken.FindAllStringIndex(page, -1) {
			want = append(want, span{m[0], m[1]})
		}
		if got := findHTMLTokens(page); !slices.Equal(got, want) {
			t.Errorf("%q has the tokens %v, want %v", page, got, want)
		}
	})
}
