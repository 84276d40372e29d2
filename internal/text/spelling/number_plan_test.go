package spelling

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nyaruka/phonenumbers/v2"
)

// sampleNumber is a valid number, with the trunk prefix of its region.
type sampleNumber struct{ country, prefix, national string }

// sampleNumbers returns each region's example landline and mobile, and the valid mobiles that differ from the latter in
// their first two digits.
func sampleNumbers(t *testing.T) (all []sampleNumber) {
	t.Helper()
	regions, err := phonenumbers.MetadataCollection()
	if err != nil {
		t.Fatal(err)
	}
	for _, region := range regions.GetMetadata() {
		if region.GetId() == "001" { // not a country
			continue
		}
		add := func(national string) {
			all = append(all, sampleNumber{fmt.Sprint("+", region.GetCountryCode()), region.GetNationalPrefix(), national})
		}
		add(region.GetFixedLine().GetExampleNumber())
		example := region.GetMobile().GetExampleNumber()
		mobile := regexp.MustCompile("^(?:" + region.GetMobile().GetNationalNumberPattern() + ")$")
		for i := 0; i < 100 && example != ""; i++ {
			if national := fmt.Sprintf("%02d%s", i, example[2:]); mobile.MatchString(national) {
				add(national)
			}
		}
	}
	if len(all) < 1000 {
		t.Fatalf("got only %d numbers", len(all))
	}
	return all
}

func TestPlans_AgreeWithPhonenumbers(t *testing.T) {
	t.Parallel()
	for _, n := range sampleNumbers(t) {
		number := n.country + n.national
		if country, _ := splitNumber(number); country != n.country {
			t.Errorf("%s: got the country code %q", number, country)
		}
		for _, spelled := range []string{number, n.country + n.prefix + n.national} {
			if got := InternationalNumber(spelled); got != number {
				t.Errorf("InternationalNumber(%s) = %s, want %s", spelled, got, number)
			}
			wantMatch(t, number, spelled)
		}
		if rest, hasZero := strings.CutPrefix(n.national, "0"); hasZero || n.prefix == "0" {
			written := n.country + " (0)" + rest
			if got := Number(written); got != number {
				t.Errorf("Number(%s) = %s, want %s", written, got, number)
			}
			wantMatch(t, number, Address(written))
		}
	}
}

// wantMatch checks that a record stored under either spelling is found through the other.
func wantMatch(t *testing.T, a, b string) {
	t.Helper()
	found := a == b || slices.Contains(OtherNumbers(a), b) && slices.Contains(OtherNumbers(b), a)
	if !found || CanonicalNumber(a) != CanonicalNumber(b) {
		t.Errorf("%s, also spelled %s, does not match %s, also spelled %s", a, OtherNumbers(a), b, OtherNumbers(b))
	}
}

// releasedCanonical is CanonicalNumber as of release 0.6.0, which stored STOP records and cap counters under it.
func releasedCanonical(number string) string {
	country, national := splitNumber(number)
	switch country {
	case "+1":
		national = strings.TrimPrefix(national, "1")
	case "+7":
		if len(national) > 10 {
			national = strings.TrimPrefix(national, "8")
		}
	case "+36":
		national = strings.TrimPrefix(national, "06")
	case "+39", "+225", "+226", "+227", "+229", "+241", "+242", "+378", "+379", "+679":
	default:
		national = strings.TrimPrefix(national, "0")
	}
	number = country + national
	if other := OtherNumber(number); other != "" && len(other) < len(number) {
		return other
	}
	return number
}

func TestPlans_KeepReleasedKeys(t *testing.T) {
	t.Parallel()
	for _, n := range sampleNumbers(t) {
		number := n.country + n.national
		key := releasedCanonical(number)
		if got := CanonicalNumber(number); got != key {
			t.Errorf("CanonicalNumber(%s) = %s, but stored keys have %s", number, got, key)
		}
		for _, prefix := range []string{"", "0", "1", "8", "80", "06"} {
			spelled := n.country + prefix + n.national
			if released := releasedCanonical(spelled); released == key || SameNumber(spelled, number) {
				wantMatch(t, number, spelled)
				wantMatch(t, spelled, released)
			}
		}
	}
}
