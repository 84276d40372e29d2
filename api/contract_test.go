package api

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/go-json-experiment/json"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
)

// contract is openapi.json, to which every request of the tests and its answer are
// held: what is accepted has to be right by the document, what is refused for its
// form has to be wrong by it, and all that is answered has to be in it.
type contract struct {
	*openapi3.T
	compiled openapi3.JSONSchema2020Cache
	mu       sync.Mutex
	broken   []string
}

// theContract is read once for all tests.
var theContract = sync.OnceValue(func() *contract {
	var doc map[string]any
	if err := json.Unmarshal(openAPIDocument, &doc); err != nil {
		panic(err)
	}
	asTested(doc)
	text, err := json.Marshal(doc)
	if err != nil {
		panic(err)
	}
	parsed, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		panic(err)
	}
	return &contract{T: parsed}
})

// asTested changes the document in these ways:
//
//   - Objects have no members but those that it names, so that a field which it lacks
//     is found. Programs are not told so, since later versions may add some.
//   - An address is any line of text. That it has the form of its channel is seen to
//     behind the API, where the tests have nothing.
//   - An entry of a list may have no address, which is null or empty then, and what people
//     name something by may be a number. The document has strings there: generated
//     clients would have types that are harder to use.
//   - A time is held to its pattern. Its format, by which clients make it a time, is
//     narrower.
//   - A version may be a string of digits. The document has only the integer.
func asTested(node any) {
	switch node := node.(type) {
	case []any:
		for _, item := range node {
			asTested(item)
		}
	case map[string]any:
		if _, open := node["additionalProperties"]; !open && node["type"] == "object" && node["properties"] != nil {
			node["additionalProperties"] = false
		}
		if node["format"] == "date-time" && node["pattern"] != nil {
			delete(node, "format")
		}
		for name, below := range node {
			schema, _ := below.(map[string]any)
			switch name {
			case "token", "endpoint", "address", "number", "url":
				if schema["pattern"] != nil {
					schema["type"], schema["pattern"] = []any{"string", "null"}, `^[^\x00-\x1f\x7f-\x9f]*$`
					delete(schema, "minLength")
				}
			case "recipient", "key", "entity":
				switch was := schema["type"].(type) {
				case string:
					schema["type"] = []any{was, "integer"}
				case []any:
					schema["type"] = append(was, "integer")
				}
			case "WebPushAddress":
				schema["required"] = []any{"endpoint"}
			case "version":
				if schema["format"] == "int64" {
					schema["type"], schema["pattern"] = []any{"integer", "string", "null"}, `^[1-9][0-9]{0,18}$`
				}
			}
			asTested(below)
		}
	}
}

// TestMain fails the run if the handler and the document were at odds: requests are
// made where there is no test at hand to fail.
func TestMain(m *testing.M) {
	code := m.Run()
	if c := theContract(); len(c.broken) > 0 {
		slices.Sort(c.broken)
		fmt.Printf("--- FAIL: openapi.json and the handler differ\n%s\n", strings.Join(slices.Compact(c.broken), "\n"))
		code = 1
	}
	os.Exit(code)
}

// hold compares one request and its answer with the document.
func (c *contract) hold(r *http.Request, body string, w *httptest.ResponseRecorder) {
	if random := flag.Lookup("test.fuzz"); random != nil && random.Value.String() != "" {
		return // random text finds what a schema cannot say, such as a length in bytes
	}
	wrong := func(format string, args ...any) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.broken = append(c.broken, fmt.Sprintf("%s %s %s\n\tgot %d %s\n\t%s",
			r.Method, request.Clip(r.URL.RequestURI()), request.Clip(body), w.Code, request.Clip(w.Body.String()), fmt.Sprintf(format, args...)))
	}
	t := route(r.URL.Path)
	op := c.operation(t.name, r.Method)
	if op == nil {
		if t.allows(r.Method) {
			wrong("the document lacks the operation")
		}
		op = c.noOperation()
	}
	if err := c.answer(op, w.Result(), w.Body.Bytes()); err != nil {
		wrong("the answer is not as the document has it: %v", err)
	}
	if t.public() {
		return // providers send what they like, and the API takes it as it is
	}
	asked := c.request(op, r, strings.TrimPrefix(body, "\ufeff")) // the mark is no part of the JSON
	switch {
	case w.Code < http.StatusMultipleChoices && asked != nil:
		wrong("was accepted, and is wrong by the document: %v", asked)
	case asked == nil && ofForm(w):
		wrong("was refused, and is right by the document")
	}
}

// ofForm reports whether an answer says that the request has not the form that the
// document describes, in a way that a schema can describe. That a body is too large
// is none of that: no schema counts the bytes of a document.
func ofForm(w *httptest.ResponseRecorder) bool {
	var p struct {
		Code   notifier.Code `json:"code"`
		Detail string        `json:"detail"`
	}
	if w.Code != http.StatusBadRequest || json.Unmarshal(w.Body.Bytes(), &p) != nil {
		return false
	}
	switch p.Code {
	case notifier.CodeKeyRequired, notifier.CodeInvalid, notifier.CodeUnknownField, notifier.CodeUnsupportedField:
		return !slices.ContainsFunc(beyondSchemas[:], func(begin string) bool { return strings.HasPrefix(p.Detail, begin) })
	}
	return false
}

// operation is what the document says of a path; nil: nothing. HEAD is GET without
// the body.
func (c *contract) operation(path, method string) *openapi3.Operation {
	item := c.Paths.Value(path)
	if item == nil {
		return nil
	}
	if method == http.MethodHead {
		method = http.MethodGet
	}
	op := item.Operations()[method]
	if op == nil {
		return nil
	}
	whole := *op
	whole.Parameters = slices.Concat(item.Parameters, op.Parameters)
	return &whole
}

// noOperation has the answers to what is no request of the API.
func (c *contract) noOperation() *openapi3.Operation {
	return &openapi3.Operation{Responses: openapi3.NewResponses(openapi3.WithName("default", c.Components.Responses["Other"].Value))}
}

// valid holds a value to a schema by the rules of OpenAPI 3.1.
func (c *contract) valid(schema *openapi3.SchemaRef, value any) error {
	err := schema.Value.VisitJSON(value, openapi3.EnableJSONSchema2020(), openapi3.WithJSONSchema2020Cache(&c.compiled))
	if err == nil {
		return nil
	}
	said, _, _ := strings.Cut(err.Error(), "\nSchema:") // which follows whole
	return errors.New(said)
}

// request says what of a request is not as the document has it.
func (c *contract) request(op *openapi3.Operation, r *http.Request, body string) error {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return err
	}
	for name, values := range q {
		p := op.Parameters.GetByInAndName("query", name)
		if p == nil {
			return fmt.Errorf("the document has no parameter %s", name)
		}
		if len(values) > 1 {
			return fmt.Errorf("the parameter %s is there %d times", name, len(values))
		}
		if err := c.valid(p.Schema, parameter(p, values[0])); err != nil {
			return fmt.Errorf("the parameter %s: %w", name, err)
		}
	}
	for _, p := range op.Parameters {
		values := r.Header.Values(p.Value.Name)
		if p.Value.In != "header" || len(values) == 0 {
			continue
		}
		if err := c.valid(p.Value.Schema, values[0]); err != nil {
			return fmt.Errorf("the header %s: %w", p.Value.Name, err)
		}
	}
	if op.RequestBody == nil || !op.RequestBody.Value.Required {
		return nil
	}
	return c.content(op.RequestBody.Value.Content, r.Header.Values("Content-Type"), []byte(body))
}

// parameter is the value that a parameter's text stands for.
func parameter(p *openapi3.Parameter, text string) any {
	if n, err := strconv.Atoi(text); err == nil && p.Schema.Value.Type.Is("integer") {
		return n
	}
	if p.Schema.Value.Type.Is("boolean") && (text == "true" || text == "false") {
		return text == "true"
	}
	return text
}

// content holds a body to what the document has for its type. Of JSON the form that
// all readers agree on is wanted: UTF-8, and no name twice.
func (c *contract) content(of openapi3.Content, types []string, body []byte) error {
	if len(types) != 1 {
		return fmt.Errorf("there are %d content types", len(types))
	}
	media, _, err := mime.ParseMediaType(types[0])
	if err != nil {
		return err
	}
	described := of.Get(media)
	if described == nil {
		return fmt.Errorf("the document has no body of the type %s", media)
	}
	if !strings.HasSuffix(media, "json") {
		return nil
	}
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return err
	}
	return c.valid(described.Schema, value)
}

// commonHeaders are those of every answer, and those that only browsers heed.
var commonHeaders = []string{"Content-Type", "Content-Length", "Cache-Control", "X-Content-Type-Options", "Vary",
	"Content-Security-Policy", "Referrer-Policy", "X-Robots-Tag"}

// answer says what of an answer is not as the document has it.
func (c *contract) answer(op *openapi3.Operation, w *http.Response, body []byte) error {
	ref := op.Responses.Status(w.StatusCode)
	if ref == nil {
		ref = op.Responses.Default()
	}
	described := ref.Value
	for name := range w.Header {
		known := func(other string) bool { return strings.EqualFold(name, other) }
		if !slices.ContainsFunc(commonHeaders, known) && !slices.ContainsFunc(slices.Collect(maps.Keys(described.Headers)), known) {
			return fmt.Errorf("the document has no header %s there", name)
		}
	}
	for name, h := range described.Headers {
		if value := w.Header.Get(name); value != "" || h.Value.Required {
			if err := c.valid(h.Value.Schema, value); err != nil {
				return fmt.Errorf("the header %s: %w", name, err)
			}
		}
	}
	if len(described.Content) == 0 {
		if len(body) > 0 {
			return errors.New("the document has no body there")
		}
		return nil
	}
	return c.content(described.Content, w.Header.Values("Content-Type"), body)
}

// beyondSchemas is how the details of refusals begin whose requests are right by
// the document, since no schema can say what is wrong.
var beyondSchemas = [...]string{
	// It sees the header, the parameters and the body each for itself.
	"an idempotency key is required", "the Idempotency-Key header and the key field differ", "this parameter cannot be combined with key", "specify exactly one of address",
	// It compares no two values, and adds up no lengths.
	"must be later than since", "has more than 100 addresses", "version is required with entity", "entity is required with version",
	// It has no word for depth, and sees numbers, not their digits.
	"must not be nested deeper than", "the number is out of range", "numbers must have at most",
	// It does not know the configuration, nor whether a program serves searches.
	"unknown tenant", "unknown time zone", "exactly one key parameter is required",
	// What HTTP itself says about a body is not for the document to say again.
	"send the body without a content encoding",
	// The tests' own engines refuse whatever they are told to.
	"what is wrong", "later",
}
