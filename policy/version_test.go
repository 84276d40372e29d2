package policy

import (
	"reflect"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// Every setting affects the version, including fields that are added later.
func TestVersion_HasEveryField(t *testing.T) {
	t.Parallel()
	fresh := func() *Policy {
		return &Policy{Type: "t", Order: notifier.OrderClaimFirst, Lease: time.Minute, Data: map[string]Datum{"a": {}},
			Channels: []Channel{{Channel: notifier.ChannelEmail, SendTimeout: time.Minute}}, Caps: []Cap{{Name: "c"}}}
	}
	base := fresh().hashSettings()
	tried := 0
	forEachFieldMutator(reflect.TypeFor[Policy](), func(field string, change func(reflect.Value)) {
		switch field {
		case "File", "Version", "Description":
			return
		}
		tried++
		p := fresh()
		change(reflect.ValueOf(p).Elem())
		if p.hashSettings() == base {
			t.Errorf("%s changes what the policy does and not its version: add it to version.go", field)
		}
	})
	if tried < 30 {
		t.Errorf("only %d fields were tried", tried)
	}
}

// forEachFieldMutator calls do for each exported field of typ, recursively, with a function that changes
// the field.
func forEachFieldMutator(typ reflect.Type, do func(field string, change func(reflect.Value))) {
	for _, f := range reflect.VisibleFields(typ) {
		if !f.IsExported() {
			continue
		}
		switch {
		case f.Type.Kind() == reflect.Struct:
			forEachFieldMutator(f.Type, func(name string, change func(reflect.Value)) {
				do(f.Name+"."+name, func(v reflect.Value) { change(v.FieldByIndex(f.Index)) })
			})
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			forEachFieldMutator(f.Type.Elem(), func(name string, change func(reflect.Value)) {
				do(f.Name+"."+name, func(v reflect.Value) { change(v.FieldByIndex(f.Index).Index(0)) })
			})
		default:
			do(f.Name, func(v reflect.Value) { mutateValue(v.FieldByIndex(f.Index)) })
		}
	}
}

func mutateValue(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(v.String() + "x")
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Int, reflect.Int64:
		v.SetInt(v.Int() + 1)
	case reflect.Float64:
		v.SetFloat(v.Float() + 1)
	case reflect.Slice:
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	default:
		panic("no change is known for a " + v.Type().String())
	}
}
