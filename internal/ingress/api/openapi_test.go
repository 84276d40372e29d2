package api

import (
	"encoding/json/v2"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/peers"
)

// fetchOpenAPI fetches openapi.json without credentials from a server that has API keys.
func fetchOpenAPI(t *testing.T) *openapi3.T {
	t.Helper()
	w := newTestAPI(withKeys).doRequest("GET", "/openapi.json", "")
	if w.Code != http.StatusOK || w.Header().Get("Content-Type") != "application/json" {
		t.Fatalf("got %d, %s; want 200 and JSON", w.Code, w.Header().Get("Content-Type"))
	}
	doc, err := openapi3.NewLoader().LoadFromData(w.Body.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

// openapi.json is valid OpenAPI, and its examples match their schemas.
func TestOpenAPI_Valid(t *testing.T) {
	t.Parallel()
	if err := fetchOpenAPI(t).Validate(t.Context(), openapi3.EnableExamplesValidation(), openapi3.EnableSchemaPatternValidation()); err != nil {
		t.Error(err)
	}
}

// routedPaths extracts the paths from the source of matchRoute: its switch cases and its patterns
// with parameters.
func routedPaths(t *testing.T) (paths []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "handler.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	at := slices.IndexFunc(file.Decls, func(d ast.Decl) bool {
		f, ok := d.(*ast.FuncDecl)
		return ok && f.Name.Name == "matchRoute"
	})
	ast.Inspect(file.Decls[at], func(n ast.Node) bool {
		if of, ok := n.(*ast.CaseClause); ok {
			for _, path := range of.List {
				if text, _ := strconv.Unquote(path.(*ast.BasicLit).Value); strings.HasPrefix(text, "/") {
					paths = append(paths, text)
				}
			}
		}
		if text, ok := n.(*ast.BasicLit); ok && strings.Contains(text.Value, "{") {
			paths = append(paths, text.Value)
		}
		if name, ok := n.(*ast.Ident); ok && name.Name == "receiptEndpoint" {
			paths = append(paths, receiptEndpoint("").name)
		}
		return true
	})
	return paths
}

// openapi.json and the handler have the same paths and methods.
func TestOpenAPI_EveryRoute(t *testing.T) {
	t.Parallel()
	paths := fetchOpenAPI(t).Paths.Map()
	for path, item := range paths {
		var methods []string
		for method := range item.Operations() {
			methods = append(methods, method)
		}
		to := matchRoute(strings.Replace(path, "{account}", "sms.main", 1)) // only SMS accounts accept GET
		withoutHead := slices.DeleteFunc(strings.Split(to.methods, ", "), func(method string) bool { return method == http.MethodHead })
		slices.Sort(methods)
		slices.Sort(withoutHead)
		if to.name != path || !slices.Equal(withoutHead, methods) {
			t.Errorf("%s: the handler has %s with %v, the document %v", path, to.name, withoutHead, methods)
		}
	}
	if found := routedPaths(t); len(found) != len(paths) {
		t.Errorf("the document has %d paths, the handler %d: %q", len(paths), len(found), found)
	}
}

// Every error code is documented under its status.
func TestOpenAPI_EveryCode(t *testing.T) {
	t.Parallel()
	doc := fetchOpenAPI(t)
	explained := map[string]string{}
	for _, item := range doc.Paths.Map() {
		for _, op := range item.Operations() {
			for status, response := range op.Responses.Map() {
				explained[status] += *response.Value.Description
			}
		}
	}
	for code, want := range documentedCodes {
		if !strings.Contains(explained[strconv.Itoa(want.status)], "`"+string(code)+"`") {
			t.Errorf("no response with status %d documents %s", want.status, code)
		}
	}
	if codes := doc.Components.Schemas["Problem"].Value.Properties["code"].Value.Enum; len(codes) != len(documentedCodes) {
		t.Errorf("got %d codes, want %d", len(codes), len(documentedCodes))
	}
}

// The description in openapi.json states the limits that schemas cannot express.
func TestOpenAPI_Limits(t *testing.T) {
	t.Parallel()
	text := fetchOpenAPI(t).Info.Description
	for _, want := range []string{
		fmt.Sprintf("%d KiB and %d levels", maxBodyBytes>>10, request.MaxDepth), fmt.Sprintf("%d KiB in the request line", maxHeaderBytes>>10),
		fmt.Sprintf("%.0f s to send the headers, %.0f s to", readHeaderTimeout.Seconds(), readTimeout.Seconds()),
		formatThousands(maxInFlight) + " requests", formatThousands(peers.MaxPeers) + " connections, of which " + formatThousands(peers.MaxPerAddress), formatThousands(peers.MaxArriving) + " bodies",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("got %s\nwant %q in it", text, want)
		}
	}
}

func formatThousands(n int) string { return fmt.Sprintf("%d,%03d", n/1000, n%1000) }

// The enums in openapi.json match the Go constants.
func TestOpenAPI_Enums(t *testing.T) {
	t.Parallel()
	schemas := fetchOpenAPI(t).Components.Schemas
	for name, want := range map[string]any{
		"Channel": notifier.AllChannels(), "State": notifier.AllStates(),
	} {
		if diff := cmp.Diff(fmt.Sprint(want), fmt.Sprint(schemas[name].Value.Enum)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// Generated clients must decode the reasons and causes that later releases add.
func TestOpenAPI_ReasonsAndCausesAreOpen(t *testing.T) {
	t.Parallel()
	schemas := fetchOpenAPI(t).Components.Schemas
	for name, schema := range schemas {
		for _, field := range []string{"reason", "cause"} {
			if p := schema.Value.Properties[field]; p != nil && p.Value.VisitJSON("added_later") != nil {
				t.Errorf("%s.%s rejects an unknown value", name, field)
			}
		}
	}
	for schema, want := range map[*openapi3.SchemaRef]string{
		schemas["Reason"]:                          fmt.Sprint(slices.Concat(notifier.AllWaitReasons(), notifier.AllEndReasons())),
		schemas["AttemptReason"]:                   fmt.Sprint(notifier.AllAttemptReasons()),
		schemas["SuppressionCause"]:                fmt.Sprint(notifier.AllSuppressionCauses()),
		schemas["Pause"].Value.Properties["cause"]: fmt.Sprint(notifier.AllPauseCauses()),
	} {
		if got := fmt.Sprint(schema.Value.Examples); got != want {
			t.Errorf("got the known values %s, want %s", got, want)
		}
	}
}

// Each operation is allowed by exactly the scopes that openapi.json names. A forbidden error reports the first one.
func TestOpenAPI_Scopes(t *testing.T) {
	t.Parallel()
	scopes := []calls.Scope{calls.ScopeSend, calls.ScopeRead, calls.ScopeOperate, calls.ScopeEvents, calls.ScopeMetrics, calls.ScopeSupport, calls.ScopeExport, "none"}
	placeholders := strings.NewReplacer("fanouts/{id}", "fanouts/fan_"+strings.Repeat("0", 32), "{", "", "}", "")
	s := newTestAPI(withKeys, func(c *Config) {
		c.Backend = &fakeActions{Backend: &fakePauser{Backend: &fakeSuppressor{Backend: capsFake{c.Backend}}}}
		c.Feed = echoFeed{}
		c.Receiver = &fakeReceiver{}
		c.Links = &fakeUnsubscriber{}
		var keys []calls.Key
		for _, scope := range scopes {
			keys = append(keys, secretKey(string(scope), "shop", []calls.Scope{scope}))
		}
		c.Ring = calls.NewKeyring(keys)
	})
	for path, item := range fetchOpenAPI(t).Paths.Map() {
		for method, op := range item.Operations() {
			var allowed []string
			for _, one := range *op.Security {
				allowed = append(allowed, one["apiKey"]...)
			}
			for _, scope := range scopes {
				var want string
				if len(allowed) > 0 && !slices.Contains(allowed, string(scope)) {
					want = allowed[0]
				}
				w := s.doRequest(method, placeholders.Replace(path), "", bearerHeader(string(scope))...)
				var got struct {
					Scope string `json:"scope"`
				}
				_ = json.Unmarshal(w.Body.Bytes(), &got) // HTML pages have no scope
				if got.Scope != want || (w.Code == http.StatusForbidden) != (want != "") {
					t.Errorf("%s with the scope %s: got %d and the missing scope %q, want %q", op.OperationID, scope, w.Code, got.Scope, want)
				}
			}
		}
	}
}

// The request schemas describe exactly the fields that the handler accepts, which it lists when it rejects an unknown one.
func TestOpenAPI_RequestFields(t *testing.T) {
	t.Parallel()
	doc := fetchOpenAPI(t)
	s := newTestAPI(func(c *Config) { c.Backend = &fakeSuppressor{Backend: c.Backend} })
	check := func(schema *openapi3.Schema, path, body string) {
		t.Helper()
		var problem struct {
			Code   notifier.Code `json:"code"`
			Detail string        `json:"detail"`
		}
		w := s.doRequest("POST", path, body)
		if err := json.Unmarshal(w.Body.Bytes(), &problem); err != nil || problem.Code != notifier.CodeUnknownField {
			t.Fatalf("%s: got %s, %v; want %s", body, w.Body, err, notifier.CodeUnknownField)
		}
		_, list, _ := strings.Cut(problem.Detail, "allowed: ")
		accepted := strings.Split(list, ", ")
		slices.Sort(accepted)
		if diff := cmp.Diff(accepted, slices.Sorted(maps.Keys(schema.Properties))); diff != "" {
			t.Errorf("%s %s (-accepted +described):\n%s", path, body, diff)
		}
		for name, property := range schema.Properties {
			if property.Value.Description == "" {
				t.Errorf("%s %s: the field %s has no description", path, body, name)
			}
		}
	}
	const unknown = `{"no_such_field": 1}`
	schemas := doc.Components.Schemas
	check(schemas["NotificationRequest"].Value, "/v1/notifications", unknown)
	check(schemas["SuppressionRequest"].Value, "/v1/suppressions", unknown)
	for _, channel := range notifier.AllChannels() {
		address := schemas["Addresses"].Value.Properties[string(channel)].Value.Items.Value
		check(address, "/v1/notifications", fmt.Sprintf(`{"to": {%q: [%s]}}`, channel, unknown))
	}
}

// The response schemas have every field of the Go types.
func TestOpenAPI_ResponseFields(t *testing.T) {
	t.Parallel()
	schemas := fetchOpenAPI(t).Components.Schemas
	for name, typ := range map[string]reflect.Type{
		"Notification": reflect.TypeFor[notifier.Notification](), "Delivery": reflect.TypeFor[notifier.DeliveryState](),
		"Attempt": reflect.TypeFor[notifier.AttemptView](), "Receipt": reflect.TypeFor[notifier.ReceiptView](),
	} {
		for _, f := range reflect.VisibleFields(typ) {
			field, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if !f.Anonymous && field != "-" && schemas[name].Value.Properties[field] == nil {
				t.Errorf("the schema %s has no property for %s.%s", name, typ, f.Name)
			}
		}
	}
}

// The manual's example addresses and error match their schemas.
func TestOpenAPI_ExamplesOfTheManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/api.md")
	if err != nil {
		t.Fatal(err)
	}
	schemas, found := fetchOpenAPI(t).Components.Schemas, 0
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllSubmatch(page, -1) {
		for _, text := range regexp.MustCompile(`(?ms)^\{.*?\}$`).FindAll(block[1], -1) {
			var example any
			if err := json.Unmarshal(text, &example); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			name := "Addresses"
			if strings.Contains(string(text), `"code"`) {
				name = "Problem"
			}
			if err := schemas[name].Value.VisitJSON(example, openapi3.EnableJSONSchema2020()); err != nil {
				t.Errorf("%s: %v", text, err)
			}
			found++
		}
	}
	if found < len(notifier.AllChannels())+1 {
		t.Errorf("the manual has %d examples, want one for each channel and an error", found)
	}
}
