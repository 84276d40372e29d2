package rpc

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/gzip"  // callers may compress
	_ "google.golang.org/grpc/encoding/proto" // what codec writes with
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// body names a message as a whole, as the HTTP API does.
const body = "body"

// raw is a message as it came. grpc-go answers one that it cannot read as a fault of
// the server's, which tells callers to try again: so we read it.
type raw struct{ bytes []byte }

// codec is that of every message, whatever content type a caller names.
type codec struct{}

func (codec) Name() string                           { return "proto" }
func (codec) Marshal(v any) (mem.BufferSlice, error) { return encoding.GetCodecV2("proto").Marshal(v) }
func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	if r, ok := v.(*raw); ok {
		r.bytes = data.Materialize()
		return nil
	}
	return encoding.GetCodecV2("proto").Unmarshal(data, v)
}

// receive reads the message of a call. However many are on their way, none waits for
// another's: beyond the bound the one that has taken longest is ended.
func (s *Server) receive(ctx context.Context, read func(any) error, in proto.Message, limit int) error {
	cut, leave := s.arriving.sit(ctx)
	defer leave()
	late := time.NewTimer(arrivalTimeout)
	defer late.Stop()
	r, arrived := &raw{}, make(chan error, 1)
	go func() { // it ends with the stream, at the latest
		var err error
		if limit > maxMessage {
			r.bytes, err = s.readLarge(ctx, limit)
		} else {
			err = read(r)
		}
		arrived <- err
	}()
	select {
	case err := <-arrived:
		if err != nil {
			return err
		}
	case <-cut:
		return calls.Overloaded("too many concurrent uploads; this request was the slowest and was aborted")
	case <-late.C:
		return incomplete(nil)
	}
	if len(r.bytes) > limit {
		return calls.TooLarge("request message", limit)
	}
	if len(r.bytes) > maxMessage && countNested(r.bytes, in.ProtoReflect().Descriptor()) > maxNested {
		return &notifier.Error{Code: notifier.CodeRequestTooLarge, Field: body, Details: map[string]any{"limit": maxNested},
			Message: fmt.Sprintf("the request has more than %d nested messages; split it into smaller requests", maxNested)}
	}
	if err := proto.Unmarshal(r.bytes, in); err != nil {
		return &notifier.Error{Code: notifier.CodeInvalid, Field: body, Err: err,
			Message: fmt.Sprintf("the request is not a valid %s, or contains a string that is not UTF-8", in.ProtoReflect().Descriptor().FullName())}
	}
	if at, number := unknown(in.ProtoReflect(), ""); number != 0 {
		return &notifier.Error{Code: notifier.CodeUnknownField, Field: at,
			Message: fmt.Sprintf("unknown field number %d: the server is older than the client's notifier.proto; upgrade the server or omit the field", number)}
	}
	return nil
}

func incomplete(cause error) error {
	return &notifier.Error{Code: notifier.CodeInvalid, Field: body, Message: "the request message is incomplete", Err: cause}
}

// unknown finds a field that this version has not got, and the message that has it;
// number 0: there is none. To pass over it would be to do less than was asked for.
func unknown(m protoreflect.Message, at string) (where string, number protoreflect.FieldNumber) {
	if b := m.GetUnknown(); len(b) > 0 {
		number, _, _ := protowire.ConsumeTag(b)
		if at == "" {
			at = body
		}
		return at, number
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		name := string(f.Name())
		if at != "" {
			name = at + "." + name
		}
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := 0; i < v.List().Len() && number == 0; i++ {
				where, number = unknown(v.List().Get(i).Message(), fmt.Sprintf("%s[%d]", name, i))
			}
		default:
			where, number = unknown(v.Message(), name)
		}
		return number == 0
	})
	return where, number
}
