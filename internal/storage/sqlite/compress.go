package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// minCompressed is the size from which content is stored as a Zstandard frame.
const minCompressed = 2048

// zstdMagic begins every frame. Uncompressed content is JSON, which cannot begin with it.
const zstdMagic = "\x28\xb5\x2f\xfd"

// codec compresses stored content. It is safe for concurrent use.
type codec struct {
	encoder *zstd.Encoder
	decoder *zstd.Decoder
}

func newZstdCodec() codec {
	// The constructors fail only for invalid options.
	encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(1<<20), zstd.WithEncoderConcurrency(2))
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(2))
	return codec{encoder, decoder}
}

// compress returns the stored form of each delivery's content. An SMS is never compressed, because the query for a
// notification's history reads its content.
func (c codec) compress(deliveries []notifier.Delivery) [][]byte {
	stored := make([][]byte, len(deliveries))
	for i := range deliveries {
		switch d := &deliveries[i]; {
		case len(d.Content) < minCompressed || d.Lane.Channel == notifier.ChannelSMS:
			stored[i] = d.Content
		case i > 0 && slices.Equal(d.Content, deliveries[i-1].Content):
			stored[i] = stored[i-1]
		default:
			stored[i] = c.encoder.EncodeAll(d.Content, make([]byte, 0, len(d.Content)/4))
		}
	}
	return stored
}

func (c codec) decompress(stored []byte) (notifier.Content, error) {
	if !bytes.HasPrefix(stored, []byte(zstdMagic)) {
		return stored, nil
	}
	content, err := c.decoder.DecodeAll(stored, nil)
	switch {
	case err == nil:
		return content, nil
	case !errors.Is(err, zstd.ErrUnknownDictionary): // only another release could have used a dictionary
		err = corrupt.Wrap(err)
	}
	return nil, fmt.Errorf("decompress content: %w", err)
}
