package main

import (
	"fmt"
	"go/types"
	"strings"
)

// writeType writes a function that uses a type in every way that other packages can.
func (w *writer) writeType(o *types.TypeName) {
	name := w.formatObject(o)
	t, named := types.Unalias(o.Type()).(*types.Named)
	// An alias of an internal type is that type's only public name, so its fields and
	// methods are recorded under the alias.
	if a, ok := o.Type().(*types.Alias); ok && (!named || !hidden.MatchString(w.formatType(a.Rhs()))) {
		if a.TypeParams().Len() == 0 {
			w.assertType(types.NewPointer(a.Rhs()), "(*"+name+")(nil)")
		}
		return
	}
	declared, given := w.formatTypeParams(t.TypeParams())
	name += given
	if i, ok := t.Underlying().(*types.Interface); ok {
		// Generated gRPC interfaces gain a method with every new RPC.
		w.writeInterface(name, declared, i, !strings.Contains(o.Pkg().Path(), "/proto/"))
		return
	}
	fmt.Fprintf(w, "func _%s(v *%s) {\n", declared, name)
	if s, ok := t.Underlying().(*types.Struct); ok {
		w.writeLiteral(name, s)
		w.writeFields(t, "v", s)
		if t.TypeParams().Len() == 0 {
			w.writeTags(name, s)
		}
	} else if under := w.formatType(t.Underlying()); !hidden.MatchString(under) {
		fmt.Fprintf(w, "_ = (*%s)(v)\n", under)
	} else {
		w.WriteString("_ = v\n")
	}
	if types.Comparable(t) {
		fmt.Fprintf(w, "_ = map[%s]int(nil)\n", name)
	}
	w.writeMethods(name, o.Type())
	w.WriteString("}\n")
}

// writeInterface writes code that stops compiling if the interface loses or changes a method. If frozen is set and
// other packages can implement the interface, adding a method breaks that code too. For a type constraint, the code
// checks only that the name exists.
func (w *writer) writeInterface(name, declared string, i *types.Interface, frozen bool) {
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
		all = append(all, m.Name()+strings.TrimPrefix(w.formatType(m.Signature()), "func"))
	}
	fmt.Fprintf(w, "func _%s(v %s) {\n", declared, name)
	fmt.Fprintf(w, "var implements interface{%s} = v\n", strings.Join(all, "; "))
	if frozen {
		w.WriteString("v = implements\n")
	}
	w.WriteString("_, _ = v, implements\n}\n")
}

// writeLiteral writes a struct literal that sets every exported field.
func (w *writer) writeLiteral(name string, s *types.Struct) {
	var fields []string
	for f := range s.Fields() {
		if f.Exported() {
			fields = append(fields, f.Name()+": v."+f.Name())
		}
	}
	fmt.Fprintf(w, "_ = %s{%s}\n", name, strings.Join(fields, ", "))
}

// writeFields asserts the exact type of every exported field of s, including promoted
// fields. path is the expression that selects s from a value of type t.
func (w *writer) writeFields(t types.Type, path string, s *types.Struct) {
	for f := range s.Fields() {
		if f.Embedded() {
			w.writePromoted(t, path, f)
		}
		if !f.Exported() {
			continue
		}
		if inner, ok := f.Type().(*types.Struct); ok {
			w.writeFields(inner, path+"."+f.Name(), inner) // an anonymous struct may gain fields
			continue
		}
		w.assertType(types.NewPointer(f.Type()), "&"+path+"."+f.Name())
	}
}

// writePromoted asserts the types of the fields that an embedded struct promotes.
func (w *writer) writePromoted(t types.Type, path string, embedded *types.Var) {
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
			w.assertType(types.NewPointer(f.Type()), "&"+path+"."+f.Name())
		}
	}
}

func (w *writer) writeTags(name string, s *types.Struct) {
	for i := range s.NumFields() {
		if s.Field(i).Exported() {
			w.writeTag(name, s.Field(i), s.Tag(i))
		}
	}
}

// writeMethods asserts the signature of every exported method, using a value receiver where possible.
func (w *writer) writeMethods(name string, t types.Type) {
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
		w.assertType(methodExprType(receiver, f.Signature()), from+"."+f.Name())
	}
}

// methodExprType returns the type of a method expression, whose first parameter is the receiver.
func methodExprType(receiver types.Type, sig *types.Signature) *types.Signature {
	params := []*types.Var{types.NewParam(0, nil, "", receiver)}
	for p := range sig.Params().Variables() {
		params = append(params, types.NewParam(0, nil, "", p.Type()))
	}
	return types.NewSignatureType(nil, nil, nil, types.NewTuple(params...), sig.Results(), sig.Variadic())
}
