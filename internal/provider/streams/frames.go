//lint:file-ignore SA1019 golang.org/x/net/http2 is frozen in favour of net/http, which has no frames to offer.

package streams

import (
	"encoding/binary"
	"net/http"
	"strconv"

	"golang.org/x/net/http2"
)

func appendFrameHeader(b []byte, length int, t http2.FrameType, flags http2.Flags, id uint32) []byte {
	b = append(b, byte(length>>16), byte(length>>8), byte(length), byte(t), byte(flags))
	return binary.BigEndian.AppendUint32(b, id)
}

// responseWindow is the flow-control window of a stream, and is larger than MaxBody. connWindow is the
// connection's window, which is replenished when half of it is used.
const (
	responseWindow = 2 * MaxBody
	connWindow     = 4 << 20
)

// clientPreface returns the first bytes of a connection (RFC 9113 section 3.4).
func clientPreface() []byte {
	b := []byte(http2.ClientPreface)
	settings := [...]http2.Setting{
		{ID: http2.SettingEnablePush, Val: 0},
		{ID: http2.SettingInitialWindowSize, Val: responseWindow},
		{ID: http2.SettingMaxHeaderListSize, Val: maxHeaderBytes},
	}
	b = appendFrameHeader(b, 6*len(settings), http2.FrameSettings, 0, 0)
	for _, s := range settings {
		b = binary.BigEndian.AppendUint16(b, uint16(s.ID))
		b = binary.BigEndian.AppendUint32(b, s.Val)
	}
	return appendPing(appendWindowUpdate(b, connWindow-initialWindow), 0, pingHello)
}

func appendWindowUpdate(b []byte, more uint32) []byte {
	b = appendFrameHeader(b, 4, http2.FrameWindowUpdate, 0, 0)
	return binary.BigEndian.AppendUint32(b, more)
}

func appendReset(b []byte, id uint32, code http2.ErrCode) []byte {
	b = appendFrameHeader(b, 4, http2.FrameRSTStream, 0, id)
	return binary.BigEndian.AppendUint32(b, uint32(code))
}

func appendPing(b []byte, flags http2.Flags, data [8]byte) []byte {
	return append(appendFrameHeader(b, len(data), http2.FramePing, flags, 0), data[:]...)
}

// appendHeaders appends a header block, split into frames no larger than most (RFC 9113 section 6.10).
func appendHeaders(b, block []byte, id uint32, flags http2.Flags, most int) []byte {
	for t := http2.FrameHeaders; ; t, flags = http2.FrameContinuation, 0 {
		n := min(len(block), most)
		if n == len(block) {
			flags |= http2.FlagHeadersEndHeaders
		}
		b = append(appendFrameHeader(b, n, t, flags, id), block[:n]...)
		if block = block[n:]; len(block) == 0 {
			return b
		}
	}
}

// appendHeaderBlock encodes a request's headers as literals without indexing (RFC 7541 section
// 6.2.2). Each push has a unique path, ID and expiry, which would only evict each other and the
// token from a dynamic table. Apple recommends this encoding.
//
// https://developer.apple.com/documentation/usernotifications/sending-notification-requests-to-apns
func appendHeaderBlock(b []byte, r *Request, first bool) []byte {
	if first {
		b = append(b, 0x20) // set the dynamic table size to zero (section 6.3)
	}
	if r.Method == "" || r.Method == http.MethodPost {
		b = append(b, 0x83) // :method POST, from the static table
	} else {
		b = appendField(b, ":method", r.Method)
	}
	b = append(b, 0x87) // :scheme https
	b = appendField(b, ":authority", r.Authority)
	b = appendField(b, ":path", r.Path)
	for _, f := range r.Fields {
		b = appendField(b, f.Name, f.Value)
	}
	return appendField(b, "content-length", strconv.Itoa(len(r.Body)))
}

func appendField(b []byte, name, value string) []byte {
	return appendHPACKString(appendHPACKString(append(b, 0), name), value)
}

func appendHPACKString(b []byte, s string) []byte {
	const whole = 1<<7 - 1 // the largest 7-bit prefix (RFC 7541 section 5.1)
	if len(s) < whole {
		return append(append(b, byte(len(s))), s...)
	}
	b = append(b, whole)
	n := len(s) - whole
	for ; n >= 0x80; n >>= 7 {
		b = append(b, byte(n)|0x80)
	}
	return append(append(b, byte(n)), s...)
}
