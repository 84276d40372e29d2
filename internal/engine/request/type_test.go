package request

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestNoPolicy_NamesTheTypes(t *testing.T) {
	t.Parallel()
	many := []string{"order_shipped", "order_placed", "order_cancelled"}
	for i := range 20 {
		many = append(many, fmt.Sprintf("digest_%02d", i))
	}
	for _, tc := range []struct {
		typed string
		types []string
		want  string
	}{
		{"x", nil, `no policy for type "x"; no types are available; add a file to the policies directory`},
		{"nudge", []string{"receipt", "alert"}, `no policy for type "nudge"; available types: alert, receipt`},
		{"order_shiped", many, `no policy for type "order_shiped"; available types: order_shipped, `},
		{"shipped", many, `no policy for type "shipped"; available types: order_shipped, `},
		{"ORDER-SHIPPED", many, " and 13 more"},
	} {
		var e *notifier.Error
		if err := NoPolicy(tc.typed, tc.types); !errors.As(err, &e) || e.Code != notifier.CodeUnknownType || e.Field != "type" || !strings.Contains(e.Message, tc.want) {
			t.Errorf("%s: got %v, want %s", tc.typed, err, tc.want)
		}
	}
}
