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

// dataFlag gathers -data name=value, -data name:=JSON and -data @file.json; what comes
// later goes over what came before.
type dataFlag struct {
	in   *input
	data map[string]any
}

// String is for the flag package.
func (d *dataFlag) String() string { return "" }

// dataUsage is what -data takes, in all commands that have it.
const dataUsage = "set a template variable as `name=value` or name:=JSON (such as 'items:=[1,2]'), or read a JSON object from @file.json or @- (standard input); may be repeated"

// Set reads one flag. The name of a datum has letters, digits and _ alone, so that
// name:=JSON is no text with a colon.
func (d *dataFlag) Set(s string) error {
	if d.data == nil {
		d.data = map[string]any{}
	}
	if file, ok := strings.CutPrefix(s, "@"); ok {
		object, err := d.in.object(file)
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
		v, err := readValue([]byte(value))
		if err != nil {
			return fmt.Errorf("%s:= requires a JSON value, quoted for the shell, such as '%s:=[1,2]'; %w", name, name, err)
		}
		d.data[name] = v
	}
	return nil
}

// input is what flags read that name a file: the file, or standard input as "-".
type input struct {
	stdin io.Reader
	taken bool
}

// object reads a file that is one JSON object. Numbers keep their digits.
func (in *input) object(file string) (map[string]any, error) {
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
	if err := jsonProblem(text); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	v, _ := readValue(text)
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
	case in.taken:
		return nil, errors.New("standard input was already read; @- can be used only once")
	}
	in.taken = true
	b, err := io.ReadAll(in.stdin)
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	return b, nil
}

// readValue reads one JSON value.
func readValue(text []byte) (v any, err error) {
	if err := jsonProblem(text); err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		return nil, errors.New("the value is empty")
	}
	return v, nil
}

// jsonProblem says on which line a text is no JSON; nil: it is, or is empty.
func jsonProblem(text []byte) error {
	var any json.RawMessage
	wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &any))
	if !ok || len(bytes.TrimSpace(text)) == 0 {
		return nil
	}
	at := max(int(wrong.Offset)-1, 0)
	problem := wrong.Error()
	if r, size := utf8.DecodeRune(text[at:]); size > 1 { // the error has its first byte alone
		problem = fmt.Sprintf("%+q (%c) is not allowed outside a string; JSON strings use straight quotes: \"", r, r)
	}
	return fmt.Errorf("invalid JSON on line %d: %s", textfile.LineAt(text, at), problem)
}
