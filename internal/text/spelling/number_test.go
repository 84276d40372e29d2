package spelling

import (
	"slices"
	"testing"
)

func TestOtherNumbers(t *testing.T) {
	t.Parallel()
	// The first spelling of each number is the canonical one.
	for _, spellings := range [][]string{
		{"+447700900123", "+4407700900123"},
		{"+353851234567", "+3530851234567"},
		{"+15555550100", "+115555550100"},
		{"+78121234567", "+788121234567"},
		{"+36201234567", "+3606201234567"},
		{"+541155550100", "+5401155550100", "+5491155550100", "+54091155550100"},
		{"+390612345678"}, {"+39612345678"}, {"+2250701234567"},
		{"+0123456789"}, {"+4407700900123@example.com"}, {"token"}, {""},
	} {
		for i, number := range spellings {
			if got := CanonicalNumber(number); got != spellings[0] {
				t.Errorf("CanonicalNumber(%q) = %q, want %q", number, got, spellings[0])
			}
			if got, want := OtherNumbers(number), slices.Delete(slices.Clone(spellings), i, i+1); !slices.Equal(got, want) {
				t.Errorf("OtherNumbers(%q) = %q, want %q", number, got, want)
			}
		}
	}
}
