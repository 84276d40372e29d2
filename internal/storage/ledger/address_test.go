package ledger_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

func TestEncodeAddress(t *testing.T) {
	t.Parallel()
	for _, a := range []notifier.Address{
		{}, {Value: "ann@example.com"}, {Value: "+15555550100"}, {Value: "https://example.com/hook?a=1&b=2"}, {Value: `"ann b"@example.com`},
		{Value: `a\b`}, {Value: "<ann>"}, {Value: "a\nb"}, {Value: "jürgen@example.com"}, {Value: "a\x7f\xff"}, {Value: "a", Account: "main"}, {Value: "a", Name: "Ann"},
		{Value: "a", Secret: "s"}, {Value: "a", Keys: notifier.PushKeys{Auth: "x"}}, {Value: "a", RegisteredAt: time.Unix(1, 0).UTC()},
	} {
		want, err := json.Marshal(a)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := ledger.EncodeAddress(&a); got != string(want) || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
