package sqlite

import "testing"

func TestAddressOrZero(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]string{
		`{"value":"ann@example.com"}`:              "ann@example.com",
		`{"value":"r\u0026d@example.com"}`:         "r&d@example.com",
		`{"value":"\"a b\"@example.com"}`:          `"a b"@example.com`,
		`{"value":"ann@example.com","name":"Ann"}`: "ann@example.com",
		`{"value":"ann@exa`:                        "",
		``:                                         "",
	} {
		if got := addressOrZero(stored).Value; got != want {
			t.Errorf("%s: got %q, want %q", stored, got, want)
		}
	}
}
