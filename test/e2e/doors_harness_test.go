package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/notifier/notifier/internal/testkit"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// listenForGRPC has what is started in a folder that installation wrote listen for gRPC
// too.
func listenForGRPC(t testing.TB, dir string) {
	t.Helper()
	name := filepath.Join(dir, configName)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	with := strings.Replace(string(text), "${"+listenVariable+"}\"", "${"+listenVariable+"}\", grpc: \""+anyPort+"\"", 1)
	if with == string(text) {
		t.Fatal("the installation does not say where it listens")
	}
	if err := os.WriteFile(name, []byte(with), 0o600); err != nil {
		t.Fatal(err)
	}
}

var listensForGRPC = regexp.MustCompile(`(?m)^listening on (\S+) for gRPC$`)

// wire is where the process listens for gRPC.
func (s *server) wire() (addr string) {
	s.t.Helper()
	testkit.Eventually(s.t, "the server says where it listens for gRPC", func() bool {
		found := listensForGRPC.FindAllStringSubmatch(s.logged(), -1)
		if len(found) > 0 {
			addr = found[len(found)-1][1]
		}
		return addr != ""
	})
	return addr
}

// service calls the process by gRPC until the test ends.
func (s *server) service() notifierv1.NotifierServiceClient {
	s.t.Helper()
	conn, err := grpc.NewClient(s.wire(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	return notifierv1.NewNotifierServiceClient(conn)
}

// asJSON is a message of gRPC as the body of an HTTP request: data is an object there,
// spelled as it is here.
func asJSON(m proto.Message) (string, error) {
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
	if err != nil {
		return "", err
	}
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(text, &fields); err != nil {
		return "", err
	}
	var data string
	if fields["data"] != nil {
		if err := json.Unmarshal(fields["data"], &data); err != nil {
			return "", err
		}
		fields["data"] = json.RawMessage(data)
	}
	var b strings.Builder
	for name, value := range fields { // json.Marshal would rewrite what stands in data
		b.WriteString(`,"` + name + `":` + string(value))
	}
	return "{" + strings.TrimPrefix(b.String(), ",") + "}", nil
}

// ask makes a request by HTTP and reads the JSON that comes back.
func (s *server) ask(method, path, body string, into any) (*http.Response, error) {
	req, err := http.NewRequest(method, s.url()+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := testkit.Client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, err
	}
	return res, json.Unmarshal(text, into)
}
