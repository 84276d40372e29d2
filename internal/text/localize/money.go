package localize

import (
	"errors"
	"slices"
	"strings"
)

// isoDecimals holds the ISO 4217 minor units that differ from the decimal places that CLDR shows.
var isoDecimals = map[string]uint8{
	"AFN": 2, "ALL": 2, "COP": 2, "HUF": 2, "IDR": 2, "IQD": 3, "IRR": 2, "KPW": 2, "LAK": 2, "LBP": 2,
	"MGA": 2, "MMK": 2, "PKR": 2, "SOS": 2, "SYP": 2, "YER": 2,
	// Retired currencies.
	"BEF": 0, "BYB": 0, "GRD": 0, "MRO": 2, "PTE": 0, "ROL": 0, "SLL": 2, "STD": 2, "TMM": 2, "TPE": 0, "ZMK": 2, "ZWD": 2,
}

// Money formats an amount, rounded to the decimal places that its currency usually shows. If
// minor is set, the amount is an integer in the currency's ISO 4217 minor unit, such as cents.
func (f *Formatter) Money(amount, code string, minor bool) (string, error) {
	d, err := parseDecimal(amount)
	if err != nil {
		return "", err
	}
	code = strings.ToUpper(code)
	decimals, ok := loadCLDR().Decimals[code]
	if !ok {
		return "", errors.New("the currency must be an ISO 4217 code such as EUR")
	}
	if minor {
		if d.Reduce(d); d.Exponent < 0 {
			return "", errors.New("an amount in minor units must be an integer")
		}
		unit, differs := isoDecimals[code]
		if !differs {
			unit = decimals
		}
		d.Exponent -= int32(unit)
	}
	if err := round(d, decimals); err != nil {
		return "", err
	}
	locale := closestLocale(f.recipient)
	format := locale.Currencies[code]
	// Replace an ambiguous symbol with the root locale's international one, such as US$.
	if f.looksLocal(code, format.Symbol) {
		format.Symbol = loadCLDR().locales[rootLocale]().Currencies[code].Symbol
	}
	if format.Symbol == "" || f.looksLocal(code, format.Symbol) {
		format.Symbol = code
	}
	return f.punctuate(locale.formatDecimal(d, locale.MoneyPattern, format)), nil
}

// looksLocal reports whether symbol would make a foreign currency look like the currency of the
// recipient's region. CLDR does not prevent this for locales that it lacks, such as en-MX.
func (f *Formatter) looksLocal(code, symbol string) bool {
	_, _, region := f.recipient.Raw()
	data := loadCLDR()
	local := data.Tender[region.String()]
	return symbol != "" && !slices.Contains(local, code) &&
		slices.ContainsFunc(local, func(other string) bool { return data.NarrowSymbols[other] == symbol })
}
