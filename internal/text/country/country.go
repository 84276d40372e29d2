// Package country finds the country of a phone number. A calling code is not enough: +1 includes Jamaica.
package country

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/nyaruka/phonenumbers/v2"

	"github.com/notifier/notifier/internal/text/spelling"
)

// NonGeographic is the country of numbers that belong to none, such as those of satellite phones.
const NonGeographic = "001"

// Of returns the ISO 3166 code of an international number's country. A number that is not assigned belongs to the
// main country of its calling code.
func Of(number string) string {
	number = spelling.InternationalNumber(spelling.Number(number))
	for end := 2; end <= 4 && end < len(number) && number[0] == '+' && number[1] != '0'; end++ {
		code, _ := strconv.ParseInt(number[1:end], 10, 32)
		countries := phonenumbers.GetRegionCodesForCountryCode(int(code))
		if len(countries) == 0 {
			continue
		}
		// phonenumbers.Parse takes several times as long.
		national, _ := strconv.ParseUint(number[end:], 10, 64)
		parsed := phonenumbers.PhoneNumber{CountryCode: new(int32(code)), NationalNumber: &national, ItalianLeadingZero: new(number[end] == '0')}
		return cmp.Or(phonenumbers.GetRegionCodeForNumber(&parsed), countries[0])
	}
	return NonGeographic
}

// Known reports whether code is the ISO 3166 code of a country with phone numbers.
func Known(code string) bool { return phonenumbers.GetSupportedRegions()[code] }

// All returns every result of Of, sorted.
func All() []string {
	return append([]string{NonGeographic}, slices.Sorted(maps.Keys(phonenumbers.GetSupportedRegions()))...)
}
