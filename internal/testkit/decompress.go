package testkit

import (
	"bytes"
	"io"

	"github.com/klauspost/compress/zstd"
)

// WithDecompressed returns the bytes of a file followed by the content of each Zstandard frame in
// it, so that a search for erased data also covers compressed content.
func WithDecompressed(file []byte) []byte {
	all := bytes.NewBuffer(bytes.Clone(file))
	// With a blank dictionary, a frame yields the text that its own dictionary lacks. The options are valid.
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderDictRaw(1, make([]byte, 1<<20)), zstd.IgnoreChecksum(true))
	defer decoder.Close()
	for rest := file; ; rest = rest[1:] {
		i := bytes.Index(rest, []byte("\x28\xb5\x2f\xfd"))
		if i < 0 {
			return all.Bytes()
		}
		if rest = rest[i:]; decoder.Reset(bytes.NewReader(rest)) == nil {
			_, _ = io.Copy(all, decoder) // fails at the bytes after the frame
		}
	}
}
