package e2e

import (
	"encoding/json"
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

// ListenForGRPC adds a gRPC listener to the configuration in dir.
func ListenForGRPC(t testing.TB, dir string) {
	t.Helper()
	name := filepath.Join(dir, ConfigName)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	with := strings.Replace(string(text), "${"+ListenVariable+"}\"", "${"+ListenVariable+"}\", grpc: \""+AnyPort+"\"", 1)
	if with == string(text) {
		t.Fatal("the configuration has no listen address")
	}
	if err := os.WriteFile(name, []byte(with), 0o600); err != nil {
		t.Fatal(err)
	}
}

var listensForGRPC = regexp.MustCompile(`(?m)^listening on (\S+) for gRPC$`)

func (s *Server) GRPCAddr() (addr string) {
	s.T.Helper()
	testkit.Eventually(s.T, "the server prints its gRPC address", func() bool {
		// The log also has the addresses of earlier starts.
		_, current, _ := strings.Cut(s.ReadLog(), "listening on "+s.URL())
		found := listensForGRPC.FindAllStringSubmatch(current, -1)
		if len(found) > 0 {
			addr = found[len(found)-1][1]
		}
		return addr != ""
	})
	return addr
}

func (s *Server) GRPCClient() notifierv1.NotifierServiceClient {
	s.T.Helper()
	conn, err := grpc.NewClient(s.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() { _ = conn.Close() })
	return notifierv1.NewNotifierServiceClient(conn)
}

// ToHTTPBody converts a gRPC message to the equivalent HTTP body. The data string becomes an object
// with exactly the same text.
func ToHTTPBody(m proto.Message) (string, error) {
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
	for name, value := range fields { // json.Marshal would reformat data
		b.WriteString(`,"` + name + `":` + string(value))
	}
	return "{" + strings.TrimPrefix(b.String(), ",") + "}", nil
}
