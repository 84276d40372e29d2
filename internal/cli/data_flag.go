package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/notifier/notifier/internal/text/textfile"
)

// dataFlag collects -data name=value, -data name:=JSON and -data @file.json. Later values
// override earlier ones.
type dataFlag struct {
	in   *input
	data map[string]any
}

// dataUsage is the help text of -data.
const dataUsage = "set a template variable as `name=value` or name:=JSON (such as 'items:=[1,2]'), or read a JSON object from @file.json or @- (standard input); may be repeated"

// Set parses one value. Variable names cannot contain a colon, so name:=JSON is unambiguous.
func (d *dataFlag) Set(s string) error {
	if d.data == nil {
		d.data = map[string]any{}
	}
	if file, ok := strings.CutPrefix(s, "@"); ok {
		object, err := d.in.readObject(file)
		maps.Copy(d.data, object)
		return err
	}
	if !utf8.ValidString(s) {
		return errNotUTF8
	}
	name, value, ok := strings.Cut(s, "=")
	name, isJSON := strings.CutSuffix(name, ":")
	if !ok || name == "" {
		return errors.New("expected name=value, name:=JSON or @file.json")
	}
	d.data[name] = value
	if isJSON {
		v, err := decodeJSON([]byte(value))
		if err != nil {
			return fmt.Errorf("%s:= requires a JSON value, quoted for the shell, such as '%s:=[1,2]'; %w", name, name, err)
		}
		d.data[name] = v
	}
	return nil
}

// input reads the files that flags name. "-" is standard input, which can be read only once.
type input struct {
	stdin     io.Reader
	stdinUsed bool
}

// readObject reads a file that contains one JSON object. Numbers keep all their digits.
func (in *input) readObject(file string) (map[string]any, error) {
	b, err := in.read(file)
	if err != nil {
		return nil, err
	}
	if file == "-" {
		file = "standard input"
	}
	text, err := textfile.UTF8(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if err := checkJSONSyntax(text); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	v, _ := decodeJSON(text)
	object, ok := v.(map[string]any)
	if !ok {
		return nil, fmt.Errorf("%s is not a JSON object such as {\"order_id\": \"42\"}", file)
	}
	return object, nil
}

func (in *input) read(file string) ([]byte, error) {
	switch {
	case file != "-":
		return os.ReadFile(file)
	case in.stdinUsed:
		return nil, errors.New("standard input was already read; @- can be used only once")
	}
	in.stdinUsed = true
	b, err := io.ReadAll(in.stdin)
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	return b, nil
}

// decodeJSON decodes one JSON value, with numbers as json.Number.
func decodeJSON(text []byte) (v any, err error) {
	if err := checkJSONSyntax(text); err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		return nil, errors.New("the value is empty")
	}
	return v, nil
}

// checkJSONSyntax returns a syntax error with its line, or nil if text is valid JSON or empty.
func checkJSONSyntax(text []byte) error {
	var raw json.RawMessage
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &raw))
	if !ok || len(bytes.TrimSpace(text)) == 0 {
		return nil
	}
	at := max(int(syntax.Offset)-1, 0)
	return fmt.Errorf("invalid JSON on line %d: %w", textfile.LineAt(text, at), syntax)
}
