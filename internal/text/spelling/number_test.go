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
		{"+5541988880142", "+55041988880142", "+554188880142", "+5504188880142"},
		{"+5541999990142", "+55041999990142", "+554199990142", "+5504199990142"},
		{"+551133330142", "+5501133330142"}, {"+5511933330142", "+55011933330142"}, // a landline, and another person's mobile
		{"+390612345678"}, {"+39612345678"},
		{"+2250701234567", "+225701234567"},
		{"+375294911911", "+37580294911911", "+3758294911911", "+3750294911911"},
		{"+99366123456", "+993866123456", "+993066123456"},
		{"+6922351234", "+69212351234", "+69202351234"},
		{"+99201234567", "+992001234567", "+9920001234567"},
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

func TestNumber_ZeroInParentheses(t *testing.T) {
	t.Parallel()
	// stored is the result of release 0.6.0, from which keys derive.
	for _, tt := range []struct{ written, sent, stored string }{
		{"+44 (0)7700 900123", "+447700900123", "+447700900123"},
		{"+39 (0)6 123456", "+3906123456", "+3906123456"},
		{"+225 (0)1 23 45 67 89", "+2250123456789", "+225123456789"},
		{"+225 (0)01 23 45 67 89", "+2250123456789", "+2250123456789"},
		{"+225 1 23 45 67 89", "+225123456789", "+225123456789"},
		{"+226 (0)7 12 34 56", "+22607123456", "+2267123456"},
		{"+226 (0)70 12 34 56", "+22670123456", "+22670123456"},
		{"+992 (0)01 23 4567", "+992001234567", "+99201234567"},
		{"+992 (0)917 12 3456", "+992917123456", "+992917123456"},
	} {
		if sent, stored := Number(tt.written), Address(tt.written); sent != tt.sent || stored != tt.stored || !SameNumber(sent, stored) {
			t.Errorf("%s: got %s and %s, want %s and %s as spellings of one number", tt.written, sent, stored, tt.sent, tt.stored)
		}
	}
}
