// Package compression stores large content as Zstandard frames, for both ledgers.
//
// The messages of one template differ in a few words, so a frame can refer to a dictionary that has the rest. Each
// delivery still has its own frame, which is erased without affecting others.
package compression

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// MinSize is the size from which content is compressed.
const MinSize = 2048

const (
	// magic begins every frame. Uncompressed content is JSON, which cannot begin with it.
	magic = "\x28\xb5\x2f\xfd"
	// frameDictionaryID is the ID in every frame that needs a dictionary. That field is too short for a hash.
	frameDictionaryID = 1
	// windowSize is how far back a frame can refer, within itself or to its dictionary.
	windowSize = 1 << 20
)

// Value is content in its stored form.
type Value struct {
	Bytes []byte
	// Dictionary is nil if Bytes needs none.
	Dictionary *Dictionary
}

// Codec converts content to and from its stored form. It is safe for concurrent use, and the zero value is ready to use.
type Codec struct {
	// Encoders with and without a dictionary are of different types, so they have separate pools.
	plainEncoders, dictionaryEncoders sync.Pool
	decoders                          sync.Pool

	loaded dictionaryCache
}

// Compress returns the stored form of each delivery's content. dictionaries is indexed by Terms.TemplateVersion, and can
// be nil. An SMS is never compressed, because the query for a notification's history reads its content.
func (c *Codec) Compress(deliveries []notifier.Delivery, dictionaries map[string]*Dictionary) []Value {
	stored := make([]Value, len(deliveries))
	for i := range deliveries {
		switch d := &deliveries[i]; {
		case len(d.Content) < MinSize || d.Lane.Channel == notifier.ChannelSMS:
			stored[i].Bytes = d.Content
		case i > 0 && slices.Equal(d.Content, deliveries[i-1].Content):
			stored[i] = stored[i-1]
		default:
			dictionary := dictionaries[d.Terms.TemplateVersion]
			stored[i] = Value{Bytes: c.encode(d.Content, dictionary), Dictionary: dictionary}
		}
	}
	return stored
}

// encoder remembers its last dictionary, because indexing one costs more than encoding a frame.
type encoder struct {
	zstd       *zstd.Encoder
	dictionary *Dictionary
}

// encode returns one frame. The library fails only for invalid options or a failed write, so no error is possible.
func (c *Codec) encode(content []byte, d *Dictionary) []byte {
	pool := &c.plainEncoders
	if d != nil {
		pool = &c.dictionaryEncoders
	}
	e, ok := pool.Get().(*encoder)
	if !ok {
		e = new(encoder)
		e.zstd, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(windowSize), zstd.WithEncoderConcurrency(1))
	}
	defer pool.Put(e)
	if e.dictionary != d {
		_ = e.zstd.ResetWithOptions(nil, zstd.WithEncoderDictRaw(frameDictionaryID, d.text))
		e.dictionary = d
	}
	var frame bytes.Buffer
	e.zstd.ResetContentSize(&frame, int64(len(content)))
	_, _ = e.zstd.Write(content)
	_ = e.zstd.Close()
	return frame.Bytes()
}

// Decompress is the inverse of Compress for one delivery. Every error wraps [corrupt.Err].
func (c *Codec) Decompress(v Value) (notifier.Content, error) {
	if !bytes.HasPrefix(v.Bytes, []byte(magic)) {
		return v.Bytes, nil
	}
	decoder, ok := c.decoders.Get().(*zstd.Decoder)
	if !ok {
		decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)) // the option is valid
	}
	defer c.decoders.Put(decoder)
	option := zstd.WithDecoderDictDelete()
	if v.Dictionary != nil {
		option = zstd.WithDecoderDictRaw(frameDictionaryID, v.Dictionary.text)
	}
	_ = decoder.ResetWithOptions(nil, option) // both options are valid
	content, err := decoder.DecodeAll(v.Bytes, nil)
	if err != nil {
		return nil, fmt.Errorf("decompress content: %w", corrupt.Wrap(err))
	}
	return content, nil
}
