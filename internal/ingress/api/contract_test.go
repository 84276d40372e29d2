package api

import (
	"encoding/json/v2"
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

	"github.com/notifier/notifier"
	spec "github.com/notifier/notifier/api"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/testkit/parallel"
	"github.com/notifier/notifier/internal/text/halfemoji"
)

// contract validates the tests' requests and responses against openapi.json. Accepted requests must
// match it, requests rejected as malformed must not, and it must describe every response.
type contract struct {
	*openapi3.T
	compiled   openapi3.JSONSchema2020Cache
	mu         sync.Mutex
	violations []string
}

// loadContract parses openapi.json once for all tests.
var loadContract = sync.OnceValue(func() *contract {
	var doc map[string]any
	if err := json.Unmarshal(spec.OpenAPI, &doc); err != nil {
		panic(err)
	}
	adaptSchemas(doc)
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

// adaptSchemas adjusts the document where it deliberately differs from the handler:
//
//   - Objects allow no additional properties, so that undocumented fields are detected. The
//     published document allows them, because later versions may add some.
//   - An address is any line of text. The channels validate its format, and these tests have
//     none.
//   - An address may be null or empty, and an ID may be a number. The document declares strings,
//     which gives generated clients simpler types.
//   - A time must match its pattern. The date-time format, which generated clients need, is
//     stricter.
//   - A version may be a string of digits. The document has only the integer.
func adaptSchemas(node any) {
	switch node := node.(type) {
	case []any:
		for _, item := range node {
			adaptSchemas(item)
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
			case "apns", "fcm", "expo", "webpush", "email", "sms", "webhook":
				if items := schema["items"]; items != nil {
					schema["items"] = map[string]any{"anyOf": []any{items, map[string]any{"type": "null"}}}
				}
			case "WebPushAddress":
				schema["required"] = []any{"endpoint"}
			case "version":
				if schema["format"] == "int64" {
					schema["type"], schema["pattern"] = []any{"integer", "string", "null"}, `^[1-9][0-9]{0,18}$`
				}
			}
			adaptSchemas(below)
		}
	}
}

// TestMain fails the run if any request or response violated openapi.json. Violations are reported
// here because doRequest has no *testing.T.
func TestMain(m *testing.M) {
	parallel.Limit()
	code := m.Run()
	if c := loadContract(); len(c.violations) > 0 {
		slices.Sort(c.violations)
		fmt.Printf("--- FAIL: openapi.json and the handler differ\n%s\n", strings.Join(slices.Compact(c.violations), "\n"))
		code = 1
	}
	os.Exit(code)
}

func (c *contract) checkExchange(r *http.Request, body string, w *httptest.ResponseRecorder) {
	if random := flag.Lookup("test.fuzz"); random != nil && random.Value.String() != "" {
		return // fuzzing finds limits that a schema cannot express, such as lengths in bytes
	}
	wrong := func(format string, args ...any) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.violations = append(c.violations, fmt.Sprintf("%s %s %s\n\tgot %d %s\n\t%s",
			r.Method, request.Truncate(r.URL.RequestURI()), request.Truncate(body), w.Code, request.Truncate(w.Body.String()), fmt.Sprintf(format, args...)))
	}
	t := matchRoute(r.URL.Path)
	op := c.findOperation(t.name, r.Method)
	if op == nil {
		if t.allowsMethod(r.Method) {
			wrong("the document lacks the operation")
		}
		op = c.unknownOperation()
	}
	if err := c.validateResponse(op, w.Result(), w.Body.Bytes()); err != nil {
		wrong("the response violates the document: %v", err)
	}
	if t.isPublic() {
		return // providers' requests have no schema
	}
	requestErr := c.validateRequest(op, r, strings.TrimPrefix(body, "\ufeff")) // the byte order mark is not part of the JSON
	switch {
	case w.Code < http.StatusMultipleChoices && requestErr != nil:
		wrong("the request violates the document but was accepted: %v", requestErr)
	case requestErr == nil && isSchemaViolation(w):
		wrong("the request matches the document but was rejected")
	}
}

// isSchemaViolation reports whether a response rejects the request for a reason that a schema can
// express. That excludes the size of the body.
func isSchemaViolation(w *httptest.ResponseRecorder) bool {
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

// findOperation returns the documented operation, or nil. HEAD counts as GET.
func (c *contract) findOperation(path, method string) *openapi3.Operation {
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

// unknownOperation returns a stand-in OpenAPI operation for validating responses to unknown paths and methods.
func (c *contract) unknownOperation() *openapi3.Operation {
	return &openapi3.Operation{Responses: openapi3.NewResponses(openapi3.WithName("default", c.Components.Responses["Other"].Value))}
}

func (c *contract) validateValue(schema *openapi3.SchemaRef, value any) error {
	err := schema.Value.VisitJSON(value, openapi3.EnableJSONSchema2020(), openapi3.WithJSONSchema2020Cache(&c.compiled))
	if err == nil {
		return nil
	}
	text, _, _ := strings.Cut(err.Error(), "\nSchema:") // omit the schema dump
	return errors.New(text)
}

// validateRequest returns the first way in which a request violates the document.
func (c *contract) validateRequest(op *openapi3.Operation, r *http.Request, body string) error {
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
		if err := c.validateValue(p.Schema, parseParameter(p, values[0])); err != nil {
			return fmt.Errorf("the parameter %s: %w", name, err)
		}
	}
	for _, p := range op.Parameters {
		if p.Value.In == "query" && p.Value.Required && !q.Has(p.Value.Name) {
			return fmt.Errorf("the parameter %s is missing", p.Value.Name)
		}
		values := r.Header.Values(p.Value.Name)
		if p.Value.In != "header" || len(values) == 0 {
			continue
		}
		if err := c.validateValue(p.Value.Schema, values[0]); err != nil {
			return fmt.Errorf("the header %s: %w", p.Value.Name, err)
		}
	}
	if op.RequestBody == nil || !op.RequestBody.Value.Required {
		return nil
	}
	return c.validateBody(op.RequestBody.Value.Content, r.Header.Values("Content-Type"), halfemoji.RepairData([]byte(body)))
}

func parseParameter(p *openapi3.Parameter, text string) any {
	if n, err := strconv.Atoi(text); err == nil && p.Schema.Value.Type.Is("integer") {
		return n
	}
	if p.Schema.Value.Type.Is("boolean") && (text == "true" || text == "false") {
		return text == "true"
	}
	return text
}

// validateBody validates a body against the schema for its media type. JSON must be valid UTF-8
// without duplicate names.
func (c *contract) validateBody(of openapi3.Content, types []string, body []byte) error {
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
	return c.validateValue(described.Schema, value)
}

// commonHeaders may be missing from openapi.json, because all responses have them or only browsers use them.
var commonHeaders = []string{"Content-Type", "Content-Length", "Cache-Control", "X-Content-Type-Options", "Vary",
	"Content-Security-Policy", "Referrer-Policy", "X-Robots-Tag"}

// validateResponse returns the first way in which a response violates the document.
func (c *contract) validateResponse(op *openapi3.Operation, w *http.Response, body []byte) error {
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
			if err := c.validateValue(h.Value.Schema, value); err != nil {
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
	return c.validateBody(described.Content, w.Header.Values("Content-Type"), body)
}

// beyondSchemas lists the message prefixes of errors that no schema can express.
var beyondSchemas = [...]string{
	// Rules that span headers, parameters and the body.
	"an idempotency key is required", "the Idempotency-Key header and the key field differ", "this parameter cannot be combined with key", "specify exactly one of address",
	// Comparisons between fields, and totals.
	"must be later than since", "has more than 100 addresses", "version is required with entity", "entity is required with version",
	// Nesting depth and the digits of numbers.
	"must not be nested deeper than", "the number is out of range", "numbers must have at most",
	// Rules that depend on the server's configuration.
	"unknown tenant", "unknown time zone", "exactly one key parameter is required",
	// Reasons and causes, which are open strings.
	"must be one of due,", "must be one of unsubscribe,",
	// Rules of HTTP itself.
	"send the body without a content encoding",
	// Errors that the tests inject.
	"what is wrong", "later",
}
