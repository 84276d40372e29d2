//go:build compat

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

func currentDescriptors() (files []protoreflect.FileDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage(notifierv1.File_notifier_v1_notifier_proto.Package(), func(f protoreflect.FileDescriptor) bool {
		files = append(files, f)
		return true
	})
	return files
}

// writeDescriptors records the current proto files as those of the last release.
func writeDescriptors(t *testing.T) {
	t.Helper()
	for _, f := range currentDescriptors() {
		b, err := proto.Marshal(protodesc.ToFileDescriptorProto(f))
		must(t, err)
		must(t, os.WriteFile(lastFile(path.Base(f.Path())+".binpb"), b, 0o644))
	}
}

// readDescriptors returns the last release's compiled proto files.
func readDescriptors(t *testing.T) (files []protoreflect.FileDescriptor) {
	t.Helper()
	names, err := filepath.Glob(lastFile("*.binpb"))
	must(t, err)
	for _, name := range names {
		b, err := os.ReadFile(name)
		must(t, err)
		var file descriptorpb.FileDescriptorProto
		must(t, proto.Unmarshal(b, &file))
		d, err := protodesc.NewFile(&file, protoregistry.GlobalFiles)
		must(t, err)
		files = append(files, d)
	}
	return files
}

func listMethods(files []protoreflect.FileDescriptor) (all []protoreflect.MethodDescriptor) {
	for _, file := range files {
		for i := range file.Services().Len() {
			methods := file.Services().Get(i).Methods()
			for j := range methods.Len() {
				all = append(all, methods.Get(j))
			}
		}
	}
	return all
}

// addDescriptors records the name, number and encoding of every RPC and field, on which generated clients depend.
func (s surface) addDescriptors() {
	files := currentDescriptors()
	for _, m := range listMethods(files) {
		s.add("rpc %s(%s) %s streaming=%t,%t", m.FullName(), m.Input().FullName(), m.Output().FullName(), m.IsStreamingClient(), m.IsStreamingServer())
	}
	for _, file := range files {
		s.addMessages(file.Messages())
	}
}

func (s surface) addMessages(all protoreflect.MessageDescriptors) {
	for i := range all.Len() {
		m := all.Get(i)
		for j := range m.Fields().Len() {
			f := m.Fields().Get(j)
			kind := f.Kind().String()
			if f.Message() != nil {
				kind = string(f.Message().FullName())
			}
			if oneof := f.ContainingOneof(); oneof != nil {
				kind += " oneof=" + string(oneof.Name())
			}
			s.add("field %s = %d %s %s json=%s", f.FullName(), f.Number(), f.Cardinality(), kind, f.JSONName())
		}
		s.addMessages(m.Messages())
	}
}

// callGRPC makes a call as a client generated from the released descriptor would. It
// records the status and the populated fields, and returns the response as JSON.
func (s surface) callGRPC(t *testing.T, methods []protoreflect.MethodDescriptor, service *service, q request) (value any) {
	t.Helper()
	conn, err := grpc.NewClient(service.grpcAddr(t), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	defer conn.Close()
	method := methods[slices.IndexFunc(methods, func(m protoreflect.MethodDescriptor) bool { return string(m.Name()) == q.Call })]
	in, out := dynamicpb.NewMessage(method.Input()), dynamicpb.NewMessage(method.Output())
	must(t, protojson.Unmarshal(q.Body, in))
	md := metadata.New(q.Header)
	if service.key != "" && md.Get("authorization") == nil {
		md.Set("authorization", "Bearer "+service.key)
	}
	result := status.Convert(conn.Invoke(metadata.NewOutgoingContext(t.Context(), md), fmt.Sprintf("/%s/%s", method.Parent().FullName(), q.Call), in, out))
	at := fmt.Sprintf("grpc %s: %s", q.label(q.Call), result.Code())
	s.add("%s", at)
	for _, detail := range result.Details() {
		switch d := detail.(type) {
		case *errdetails.ErrorInfo:
			s.add("%s %s/%s", at, d.Domain, d.Reason)
			for name := range d.Metadata {
				s.add("%s metadata %s", at, name)
			}
		case *errdetails.BadRequest:
			for _, v := range d.FieldViolations {
				s.add("%s field %s", at, v.Field)
			}
		}
	}
	b, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(out)
	must(t, err)
	must(t, json.Unmarshal(b, &value))
	s.addFields(at+" ", value)
	return value
}
