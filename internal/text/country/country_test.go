package country

import (
	"slices"
	"testing"
)

func TestOf(t *testing.T) {
	t.Parallel()
	for number, want := range map[string]string{
		"+12025550123": "US", "+1 (416) 555-0123": "CA", "+18765550123": "JM", "+15555550100": "US", // unassigned
		"+447400123456": "GB", "+447624123456": "IM", "+447700900123": "GB", "+77012345678": "KZ", "+79123456789": "RU",
		"+390669812345": "VA", "+393123456789": "IT", "0049 30 123456": "DE", "+998901230000": "UZ",
		"+118765550123": "JM", "+44 07624 123456": "IM", "+7 8 701 234 5678": "KZ", // trunk prefixes
		"+881612345678": NonGeographic, "+9991234567": NonGeographic, "+0441234567": NonGeographic, "+": NonGeographic, "": NonGeographic, "text": NonGeographic,
	} {
		if got := Of(number); got != want || !slices.Contains(All(), got) {
			t.Errorf("Of(%q) = %q, want %q", number, got, want)
		}
	}
	if Known(NonGeographic) || Known("UK") || !Known("GB") {
		t.Error("Known must accept only ISO codes")
	}
}
