//go:build compat

package upgrade

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// request is one step of requests.json or actions.json. It sets one of Ask, Call and
// Run. In Ask, Run and Body, {id} is the ID from the latest response that had one.
type request struct {
	Ask  string // an HTTP method and path
	Call string // a gRPC method
	Run  string // the arguments of a command, separated by spaces
	// Name labels the step in surface.txt. It is added to an Ask or Call that several steps share, and is used
	// instead of a Run whose arguments vary.
	Name   string
	Header map[string]string
	Body   json.RawMessage
	// Sign is the Standard Webhooks secret that signs the request.
	Sign string
}

func (q *request) label(target string) string {
	if q.Name == "" {
		return target
	}
	return target + " (" + q.Name + ")"
}

// readRequests decodes one of the last release's files of steps, with its placeholders for times filled in.
func readRequests[T any](t *testing.T, name string, steps *T) {
	t.Helper()
	b, err := os.ReadFile(lastFile(name))
	must(t, err)
	in := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
	text := strings.NewReplacer("{now}", in(0), "{soon}", in(time.Hour), "{later}", in(2*time.Hour)).Replace(string(b))
	must(t, json.Unmarshal([]byte(text), steps))
}

// replayRequests replays the steps and records the shape of each response.
func (s surface) replayRequests(t *testing.T, steps []request, service *service) {
	t.Helper()
	methods := listMethods(readDescriptors(t))
	id := ""
	for _, q := range steps {
		q.Body = bytes.ReplaceAll(q.Body, []byte("{id}"), []byte(id))
		var value any
		switch {
		case q.Call != "":
			value = s.callGRPC(t, methods, service, q)
		case q.Run != "":
			value = s.runCommand(t, service, q, id)
		default:
			value = s.callHTTP(t, service, q, id)
		}
		// gRPC responses wrap the resource in a field.
		object, _ := value.(map[string]any)
		for _, resource := range []any{object, object["notification"], object["pause"], object["suppression"]} {
			fields, _ := resource.(map[string]any)
			if last, ok := fields["id"].(string); ok {
				id = last
			}
		}
	}
}

// callHTTP records the status, headers, error code and fields of a response.
func (s surface) callHTTP(t *testing.T, service *service, q request, id string) any {
	t.Helper()
	response, value := service.sendRequest(t, strings.ReplaceAll(q.Ask, "{id}", id), string(q.Body), q.signedHeaders(t)...)
	at := fmt.Sprintf("%s: %d", q.label(q.Ask), response.StatusCode)
	content, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";")
	s.add("%s %s", at, content)
	for _, name := range []string{"Idempotent-Replayed", "Location", "Preference-Applied", "Warning", "Www-Authenticate"} {
		if response.Header.Get(name) != "" {
			s.add("%s %s", at, name)
		}
	}
	object, _ := value.(map[string]any)
	if object["code"] != nil {
		s.add("%s %s", at, object["code"])
	}
	if object["openapi"] != nil {
		s.addOpenAPI("openapi", value)
	} else {
		s.addFields(at+" ", value)
	}
	return value
}

// runCommand records the exit code of a command and the fields of its JSON output.
func (s surface) runCommand(t *testing.T, service *service, q request, id string) (value any) {
	t.Helper()
	cmd := notifierCommand(t, service.cmd.Env, strings.Fields(strings.ReplaceAll(q.Run, "{id}", id))...)
	cmd.Env = append(cmd.Env, "NOTIFIER_SERVER="+service.url, "NOTIFIER_API_KEY="+service.key)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = service.dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Logf("notifier %s: %v\n%s%s", q.Run, err, out, &stderr)
	}
	at := fmt.Sprintf("notifier %s: %d", cmp.Or(q.Name, q.Run), cmd.ProcessState.ExitCode())
	s.add("%s", at)
	if json.Unmarshal(out, &value) == nil { // other output is prose, which may change
		s.addFields(at+" ", value)
	}
	return value
}

// addOpenAPI records the names that generated clients use: operation IDs, parameters,
// schemas, properties and enum values.
func (s surface) addOpenAPI(at string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, v := range value {
			if strings.HasSuffix(at, ".schemas") || strings.HasSuffix(at, ".properties") {
				s.add("%s.%s", at, name)
			}
			s.addOpenAPI(at+"."+name, v)
		}
	case []any:
		for _, v := range value {
			s.addOpenAPI(at, v)
		}
	case string:
		if strings.HasSuffix(at, ".operationId") || strings.HasSuffix(at, ".parameters.name") || strings.HasSuffix(at, ".enum") {
			s.add("%s %q", at, value)
		}
	}
}

func (q *request) signedHeaders(t *testing.T) (all []string) {
	t.Helper()
	for name, value := range q.Header {
		all = append(all, name, value)
	}
	if q.Sign == "" {
		return all
	}
	hook, err := standardwebhooks.NewWebhook(q.Sign)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	signature, err := hook.Sign("evt_1", now, q.Body)
	if err != nil {
		t.Fatal(err)
	}
	return append(all, "webhook-id", "evt_1", "webhook-timestamp", fmt.Sprint(now.Unix()), "webhook-signature", signature)
}

// addFields records the fields of a JSON value with their types.
func (s surface) addFields(at string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, v := range value {
			if strings.HasSuffix(at, ".counts") {
				name = "*" // the keys are states
			}
			if v != nil {
				s.add("%s.%s %s", at, name, reflect.TypeOf(v).Kind())
			}
			s.addFields(at+"."+name, v)
		}
	case []any:
		for _, v := range value {
			s.addFields(at+"[]", v)
		}
	}
}
