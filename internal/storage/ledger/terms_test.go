package ledger

import (
	"reflect"
	"testing"

	"github.com/notifier/notifier"
)

// Terms that differ in any field except Caps must have different keys.
func TestKeyOfTerms_HasEveryField(t *testing.T) {
	t.Parallel()
	of := reflect.TypeFor[notifier.Terms]()
	for i := range of.NumField() {
		var terms notifier.Terms
		field := reflect.ValueOf(&terms).Elem().Field(i)
		switch field.Kind() {
		case reflect.Int, reflect.Int64:
			field.SetInt(1)
		case reflect.Uint16:
			field.SetUint(1)
		case reflect.Bool:
			field.SetBool(true)
		case reflect.String:
			field.SetString("x")
		case reflect.Struct:
			field.Field(0).SetInt(1)
		case reflect.Slice:
			terms.Caps = []notifier.Cap{{Name: "daily"}}
		default:
			t.Fatalf("%s: this test has no value for it", of.Field(i).Name)
		}
		if got, want := KeyOfTerms(&terms) != KeyOfTerms(new(notifier.Terms)), of.Field(i).Name != "Caps"; got != want {
			t.Errorf("%s: key changed = %v, want %v", of.Field(i).Name, got, want)
		}
	}
}
