package compression

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
)

// Dictionary is a sample of a template's content. It must contain no recipient's data, because erasure cannot change it.
//
// A ledger stores it in the same commit as every frame that needs it, unless it is already there. No node therefore has
// to know whether the ledger has deleted it or lost it in a restore.
type Dictionary struct {
	hash int64
	text []byte
	// stored is the compressed text. It is nil in a dictionary that was loaded from a ledger.
	stored []byte
}

// NewDictionary returns the dictionary for a sample, or nil if the sample is too short to be worth storing.
func (c *Codec) NewDictionary(sample []byte) *Dictionary {
	if len(sample) < MinSize {
		return nil
	}
	return &Dictionary{hash: hashOf(sample), text: sample, stored: c.encode(sample, nil)}
}

// hashOf returns a number that is never zero. 64 bits are enough, because clients cannot choose a dictionary's text.
func hashOf(text []byte) int64 {
	sum := sha256.Sum256(text)
	return int64(binary.BigEndian.Uint64(sum[:]) | 1)
}

// Hash returns the key under which d is stored, or zero if d is nil.
func (d *Dictionary) Hash() int64 {
	if d == nil {
		return 0
	}
	return d.hash
}

// Stored returns the stored form of a result of [Codec.NewDictionary].
func (d *Dictionary) Stored() []byte { return d.stored }

// DictionariesOf returns the distinct dictionaries of a batch, sorted by hash.
func DictionariesOf(batch [][]Value) (all []*Dictionary) {
	for _, values := range batch {
		for _, v := range values {
			if v.Dictionary != nil {
				all = append(all, v.Dictionary)
			}
		}
	}
	slices.SortFunc(all, func(a, b *Dictionary) int { return cmp.Compare(a.hash, b.hash) })
	return slices.CompactFunc(all, func(a, b *Dictionary) bool { return a.hash == b.hash })
}

// LoadDictionary returns the dictionary with a hash. Unless that is cached, it calls read, which returns the stored form,
// or nil if there is none. The only errors are those of read.
//
// The result is nil if hash is zero, or if the dictionary is missing or damaged. Its frames are then corrupt.
func (c *Codec) LoadDictionary(hash int64, read func() ([]byte, error)) (*Dictionary, error) {
	if hash == 0 {
		return nil, nil
	}
	if d := c.loaded.find(hash); d != nil {
		return d, nil
	}
	stored, err := read()
	if err != nil {
		return nil, err
	}
	text, err := c.Decompress(Value{Bytes: stored})
	if err != nil || hashOf(text) != hash {
		return nil, nil
	}
	d := &Dictionary{hash: hash, text: text}
	c.loaded.add(d)
	return d, nil
}

// maxCachedBytes limits the text in a dictionaryCache.
const maxCachedBytes = 16 << 20

// dictionaryCache holds dictionaries by hash, so an entry is never outdated. It is emptied when it is full.
type dictionaryCache struct {
	mu     sync.Mutex
	byHash map[int64]*Dictionary
	bytes  int
}

func (c *dictionaryCache) find(hash int64) *Dictionary {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byHash[hash]
}

func (c *dictionaryCache) add(d *Dictionary) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byHash == nil || c.bytes+len(d.text) > maxCachedBytes {
		c.byHash = map[int64]*Dictionary{}
		c.bytes = 0
	}
	c.byHash[d.hash] = d
	c.bytes += len(d.text)
}
