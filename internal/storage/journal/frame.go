package journal

import (
	"encoding/binary"
	"hash/crc32"
)

// A file of the journal is a sequence of frames. Each has a CRC-32 of its remainder, the length of its data, its position
// and its data. The numbers are big-endian. Zeros are not a valid frame.
const frameHeader = 4 + 4 + 8

func encodeFrame(at Position, data []byte) []byte {
	b := make([]byte, 4, frameHeader+len(data))
	b = binary.BigEndian.AppendUint32(b, uint32(len(data)))
	b = binary.BigEndian.AppendUint64(b, uint64(at))
	b = append(b, data...)
	binary.BigEndian.PutUint32(b, crc32.ChecksumIEEE(b[4:]))
	return b
}

// frame is a decoded entry.
type frame struct {
	at   Position
	data []byte
}

// decodeFrames returns the entries up to the first invalid one, and their total size.
func decodeFrames(b []byte) (all []frame, size int) {
	for rest := b; len(rest) >= frameHeader; rest = b[size:] {
		end := frameHeader + int64(binary.BigEndian.Uint32(rest[4:]))
		if end > int64(len(rest)) || crc32.ChecksumIEEE(rest[4:end]) != binary.BigEndian.Uint32(rest) {
			break
		}
		all = append(all, frame{Position(binary.BigEndian.Uint64(rest[8:])), rest[frameHeader:end]})
		size += int(end)
	}
	return all, size
}
