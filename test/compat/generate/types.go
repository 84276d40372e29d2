package main

import (
	"fmt"
	"go/types"
	"strings"
)

// typeName writes a function that does with a type what programs can do with it.
func (w *writer) typeName(o *types.TypeName) {
	name := w.object(o)
	t, named := types.Unalias(o.Type()).(*types.Named)
	// An alias of an internal type is that type's only public name, so its fields and
	// methods are recorded under the alias.
	if a, ok := o.Type().(*types.Alias); ok && (!named || !hidden.MatchString(w.typ(a.Rhs()))) {
		if a.TypeParams().Len() == 0 {
			w.assign(types.NewPointer(a.Rhs()), "(*"+name+")(nil)")
		}
		return
	}
	declared, given := w.parameters(t.TypeParams())
	name += given
	if i, ok := t.Underlying().(*types.Interface); ok {
		// Generated gRPC interfaces gain a method with every new RPC.
		w.iface(name, declared, i, !strings.Contains(o.Pkg().Path(), "/proto/"))
		return
	}
	fmt.Fprintf(w, "func _%s(v *%s) {\n", declared, name)
	if s, ok := t.Underlying().(*types.Struct); ok {
		w.literal(name, s)
		w.fields(t, "v", s)
		if t.TypeParams().Len() == 0 {
			w.tagged(name, s)
		}
	} else if under := w.typ(t.Underlying()); !hidden.MatchString(under) {
		fmt.Fprintf(w, "_ = (*%s)(v)\n", under)
	} else {
		w.WriteString("_ = v\n")
	}
	if types.Comparable(t) {
		fmt.Fprintf(w, "_ = map[%s]int(nil)\n", name)
	}
	w.methods(name, o.Type())
	w.WriteString("}\n")
}

// iface writes code that stops compiling if the interface loses or changes a method.
// If the interface is frozen and other packages can implement it, adding a method
// breaks that code too. A constraint is only named.
func (w *writer) iface(name, declared string, i *types.Interface, frozen bool) {
	if !i.IsMethodSet() {
		fmt.Fprintf(w, "func _[T %s]() {}\n", name)
		return
	}
	var all []string
	for m := range i.Methods() {
		if !m.Exported() {
			frozen = false
			continue
		}
		all = append(all, m.Name()+strings.TrimPrefix(w.typ(m.Signature()), "func"))
	}
	fmt.Fprintf(w, "func _%s(v %s) {\n", declared, name)
	fmt.Fprintf(w, "var implements interface{%s} = v\n", strings.Join(all, "; "))
	if frozen {
		w.WriteString("v = implements\n")
	}
	w.WriteString("_, _ = v, implements\n}\n")
}

// literal makes a value with all of its exported fields.
func (w *writer) literal(name string, s *types.Struct) {
	var fields []string
	for f := range s.Fields() {
		if f.Exported() {
			fields = append(fields, f.Name()+": v."+f.Name())
		}
	}
	fmt.Fprintf(w, "_ = %s{%s}\n", name, strings.Join(fields, ", "))
}

// fields takes the address of every exported field, by its exact type, those
// that embedding lifts into the struct included. path leads to s from a value of t.
func (w *writer) fields(t types.Type, path string, s *types.Struct) {
	for f := range s.Fields() {
		if f.Embedded() {
			w.promoted(t, path, f)
		}
		if !f.Exported() {
			continue
		}
		if inner, ok := f.Type().(*types.Struct); ok {
			w.fields(inner, path+"."+f.Name(), inner) // it may get more fields
			continue
		}
		w.assign(types.NewPointer(f.Type()), "&"+path+"."+f.Name())
	}
}

// promoted takes the fields of an embedded struct as if they were the outer one's.
func (w *writer) promoted(t types.Type, path string, embedded *types.Var) {
	of := embedded.Type()
	if p, ok := of.(*types.Pointer); ok {
		of = p.Elem()
	}
	s, ok := of.Underlying().(*types.Struct)
	if !ok {
		return
	}
	for f := range s.Fields() {
		if found, _, _ := types.LookupFieldOrMethod(t, true, f.Pkg(), f.Name()); found == f && f.Exported() {
			w.assign(types.NewPointer(f.Type()), "&"+path+"."+f.Name())
		}
	}
}

func (w *writer) tagged(name string, s *types.Struct) {
	for i := range s.NumFields() {
		if s.Field(i).Exported() {
			w.tag(name, s.Field(i), s.Tag(i))
		}
	}
}

// methods takes every method as a function, of the value where it has it.
func (w *writer) methods(name string, t types.Type) {
	values := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		f, ok := m.Obj().(*types.Func)
		if !ok || !f.Exported() {
			continue
		}
		receiver, from := t, name
		if values.Lookup(f.Pkg(), f.Name()) == nil {
			receiver, from = types.NewPointer(t), "(*"+name+")"
		}
		w.assign(asFunction(receiver, f.Signature()), from+"."+f.Name())
	}
}

// asFunction is the type of a method expression: the receiver comes first.
func asFunction(receiver types.Type, sig *types.Signature) *types.Signature {
	params := []*types.Var{types.NewParam(0, nil, "", receiver)}
	for p := range sig.Params().Variables() {
		params = append(params, types.NewParam(0, nil, "", p.Type()))
	}
	return types.NewSignatureType(nil, nil, nil, types.NewTuple(params...), sig.Results(), sig.Variadic())
}
