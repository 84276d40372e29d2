// Command thorough finds the tests that "make thorough" must run: those that use testkit.Thorough, directly or through
// other declarations such as testkit.Size. Its arguments are the directories of the module's packages. For each
// directory with such tests, it prints a line with the directory and a pattern for the -run flag of "go test".
// exec.sh applies each pattern to its package.
//
// It matches declarations by name, without type checking, so it may also select a test that only uses the same name.
package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	selections, err := findTests(os.Args[1:])
	if err != nil {
		log.Fatal(err)
	}
	for _, s := range selections {
		fmt.Printf("%s ^(%s)$\n", s.dir, strings.Join(s.tests, "|"))
	}
}

// A selection lists the tests to run in one directory.
type selection struct {
	dir   string
	tests []string
}

// A symbol names a function, method or variable. A package and its external tests have the same pkg. An exported
// method also has a symbol without a pkg, because a call in another package does not name the method's package.
type symbol struct{ pkg, name string }

// A declaration is a symbol and the directory that declares it.
type declaration struct {
	symbol
	dir string
}

// A graph maps each symbol to the declarations that use it.
type graph map[symbol][]declaration

// findTests returns the sorted names of the tests that use testkit.Thorough, by directory in the order of dirs.
func findTests(dirs []string) ([]selection, error) {
	users := graph{}
	for _, dir := range dirs {
		if err := users.addPackage(dir); err != nil {
			return nil, err
		}
	}
	found := map[declaration]bool{}
	users.collect(symbol{"testkit", "Thorough"}, found)
	testsByDir := map[string][]string{}
	for d := range found {
		if strings.HasPrefix(d.name, "Test") {
			testsByDir[d.dir] = append(testsByDir[d.dir], d.name)
		}
	}
	if len(testsByDir) == 0 {
		return nil, errors.New("no test uses testkit.Thorough: pass the directories of all packages")
	}
	var selections []selection
	for _, dir := range dirs {
		if tests := testsByDir[dir]; tests != nil {
			slices.Sort(tests)
			selections = append(selections, selection{dir, tests})
			delete(testsByDir, dir) // dirs may repeat a directory
		}
	}
	return selections, nil
}

// collect adds the direct and indirect users of s to found.
func (g graph) collect(s symbol, found map[declaration]bool) {
	for _, user := range g[s] {
		if !found[user] {
			found[user] = true
			g.collect(user.symbol, found)
		}
	}
}

// addPackage adds the files in dir that need no build tag.
func (g graph) addPackage(dir string) error {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(pkg.GoFiles, pkg.TestGoFiles, pkg.XTestGoFiles) {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(node ast.Node) bool {
			names := declaredNames(node)
			for _, id := range names {
				g.addUses(declaration{symbol{pkg.Name, id.Name}, dir}, node)
			}
			if fn, ok := node.(*ast.FuncDecl); ok && fn.Recv != nil && fn.Name.IsExported() {
				g.addUses(declaration{symbol{"", fn.Name.Name}, dir}, node)
			}
			return len(names) == 0
		})
	}
	return nil
}

func declaredNames(node ast.Node) []*ast.Ident {
	switch node := node.(type) {
	case *ast.FuncDecl:
		return []*ast.Ident{node.Name}
	case *ast.ValueSpec:
		return node.Names
	}
	return nil
}

// addUses records user as a user of every name in its source.
func (g graph) addUses(user declaration, source ast.Node) {
	for node := range ast.Preorder(source) {
		switch node := node.(type) {
		case *ast.Ident:
			used := symbol{user.pkg, node.Name}
			g[used] = append(g[used], user)
		case *ast.SelectorExpr:
			method := symbol{"", node.Sel.Name}
			g[method] = append(g[method], user)
			if pkg, ok := node.X.(*ast.Ident); ok {
				used := symbol{pkg.Name, node.Sel.Name}
				g[used] = append(g[used], user)
			}
		}
	}
}
