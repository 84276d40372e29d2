package rpc

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// messageStream is the part of grpc-go's transport stream that reads messages. These methods are not part of grpc-go's
// stable API; the batch tests fail if an upgrade changes them.
type messageStream interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
	RecvCompress() string
}

// readLargeMessage reads a request message that may exceed the server-wide size limit. The message counts against the node's
// memory budget for request bodies until the call ends.
//
// grpc-go has no limit per method. Raising the server-wide one would let every stream buffer megabytes, including
// health checks, which need no API key.
func (s *Server) readLargeMessage(ctx context.Context, limit int) ([]byte, error) {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(messageStream)
	if !ok {
		return nil, errors.New("this version of grpc-go does not expose the transport stream")
	}
	var header [5]byte // compression flag and length
	if err := stream.ReadMessageHeader(header[:]); err != nil {
		return nil, incompleteMessageError(err)
	}
	compressed, size := header[0] != 0, binary.BigEndian.Uint32(header[1:])
	if size > uint32(limit) {
		return nil, calls.TooLarge("request message", limit)
	}
	if err := s.reserveBody(ctx, int(size)); err != nil {
		return nil, err
	}
	data, err := stream.Read(int(size))
	if err != nil {
		return nil, incompleteMessageError(err)
	}
	defer data.Free()
	if !compressed {
		return data.Materialize(), nil
	}
	// Most compressed messages are small. Try the ordinary size limit first, so that they reserve no memory budget.
	message, err := decompress(data, stream.RecvCompress(), maxMessage+1)
	if len(message) > maxMessage {
		if err := s.reserveBody(ctx, limit-int(size)); err != nil {
			return nil, err
		}
		message, err = decompress(data, stream.RecvCompress(), limit+1)
	}
	if err != nil {
		return nil, &notifier.Error{Code: notifier.CodeInvalid, Field: bodyField, Message: "the request message cannot be decompressed", Err: err}
	}
	return message, nil
}

// reserveBody counts size bytes against the node's memory budget for request bodies until the call ends.
func (s *Server) reserveBody(ctx context.Context, size int) error {
	release, err := s.svc.Limits.Bodies.Reserve(size)
	if err == nil {
		context.AfterFunc(ctx, release)
	}
	return err
}

// decompress returns up to limit bytes of a compressed message.
func decompress(data mem.BufferSlice, algorithm string, limit int) ([]byte, error) {
	compressor := encoding.GetCompressor(algorithm)
	if compressor == nil {
		return nil, fmt.Errorf("unknown encoding %q", algorithm)
	}
	src := data.Reader()
	defer src.Close()
	r, err := compressor.Decompress(src)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, int64(limit)))
}

// maxNested limits the nested messages in an oversized request to the number that fits in maxMessage bytes. An empty
// message takes two bytes on the wire but hundreds in memory.
const maxNested = maxMessage / 2

// countNestedMessages counts the messages nested in an encoded message of a non-recursive type. It
// stops at malformed input, which proto.Unmarshal then rejects.
func countNestedMessages(b []byte, message protoreflect.MessageDescriptor) (count int) {
	for len(b) > 0 && count <= maxNested {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		if f := message.Fields().ByNumber(number); f != nil && f.Message() != nil && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			nested, _ := protowire.ConsumeBytes(b[tag:])
			count += 1 + countNestedMessages(nested, f.Message())
		}
		b = b[size:]
	}
	return count
}
