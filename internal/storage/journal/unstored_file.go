package journal

import (
	"errors"
	"io"
	"os"
	"slices"
)

// reservedUnstored is the initial size of the file of PartUnstored, which holds a few thousand entries. Overwriting it
// needs no free space, and a full disk is a likely cause of a ledger's outage.
const reservedUnstored = 1 << 20

// unstoredFile holds PartUnstored. It is cleared once all of its entries are deleted, so a restart can repeat some.
type unstoredFile struct {
	file    *os.File
	entries []frame
	// used is the offset of the next entry.
	used int64
	// last is the position of the entry that this process appended last.
	last Position
}

func openUnstored(path string) (*unstoredFile, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if size := len(content); size < reservedUnstored {
		_, _ = file.WriteAt(make([]byte, reservedUnstored-size), int64(size)) // on a full disk, the next start tries again
	}
	entries, used := decodeFrames(content)
	return &unstoredFile{file: file, entries: entries, used: int64(used)}, nil
}

func (u *unstoredFile) append(at Position, data []byte, limit int64) error {
	framed := encodeFrame(at, data)
	if u.used+int64(len(framed)) > limit {
		return ErrFull
	}
	if _, err := u.file.WriteAt(framed, u.used); err != nil {
		return err
	}
	u.used += int64(len(framed))
	u.last = at
	u.entries = append(u.entries, frame{at, framed[frameHeader:]})
	return nil
}

// after returns the entries after a position.
func (u *unstoredFile) after(p Position) []frame {
	return slices.DeleteFunc(slices.Clone(u.entries), func(f frame) bool { return f.at <= p })
}

// delete frees the space of the last frame, and of all frames once no entry remains.
func (u *unstoredFile) delete(at Position) error {
	i := slices.IndexFunc(u.entries, func(f frame) bool { return f.at == at })
	if i < 0 {
		return nil
	}
	end := u.used
	if at == u.last {
		end -= int64(frameHeader + len(u.entries[i].data))
	}
	if u.entries = slices.Delete(u.entries, i, i+1); len(u.entries) == 0 {
		end = 0
	}
	if _, err := u.file.WriteAt(make([]byte, u.used-end), end); err != nil {
		return err
	}
	u.used = end
	return nil
}
