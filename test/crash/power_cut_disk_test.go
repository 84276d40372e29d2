package crash

import "math/rand/v2"

// A diskOp is a successful operation on one of the ledger's files.
type diskOp struct {
	kind diskOpKind
	file string
	// offset is the start of a write, or the size after a truncation.
	offset int
	data   []byte
	// began is the position at which a sync started. The sync covers only earlier operations.
	began int
	// handle identifies the open file, and so the connection, of a sync.
	handle uintptr
}

type diskOpKind int

const (
	diskWrite diskOpKind = iota
	diskTruncate
	diskSync
	diskDelete
)

// A diskLoss describes what a power cut does to unsynced changes. Each aligned block of a write survives or not by
// itself, so writes are torn and reordered.
type diskLoss struct {
	name      string
	blockSize int
	// survival is the probability that a block or a truncation reaches the disk.
	survival float64
}

var (
	totalDiskLoss = diskLoss{"all unsynced writes", 4096, 0}
	noDiskLoss    = diskLoss{"no writes", 4096, 1}
	diskLosses    = []diskLoss{
		totalDiskLoss,
		{"a tenth of the unsynced sectors", 512, 0.9},
		{"half of the unsynced pages", 4096, 0.5},
		{"a hundredth of the unsynced sectors", 512, 0.99},
		noDiskLoss,
	}
)

// rebuildFiles returns the files that a disk could contain if the power failed after ops. Deletions take effect at once.
func rebuildFiles(ops []diskOp, loss diskLoss, random *rand.Rand) map[string][]byte {
	syncedUntil := map[string]int{}
	for _, op := range ops {
		if op.kind == diskSync {
			syncedUntil[op.file] = max(syncedUntil[op.file], op.began)
		}
	}
	files := map[string][]byte{}
	extend := func(name string, size int) []byte {
		missing := max(0, size-len(files[name]))
		files[name] = append(files[name], make([]byte, missing)...)
		return files[name]
	}
	for i, op := range ops {
		survives := func() bool { return i < syncedUntil[op.file] || random.Float64() < loss.survival }
		switch op.kind {
		case diskWrite:
			end := op.offset + len(op.data)
			for from := op.offset; from < end; {
				to := min(end, (from/loss.blockSize+1)*loss.blockSize)
				if survives() {
					copy(extend(op.file, to)[from:to], op.data[from-op.offset:])
				}
				from = to
			}
		case diskTruncate:
			if survives() {
				files[op.file] = extend(op.file, op.offset)[:op.offset]
			}
		case diskDelete:
			delete(files, op.file)
		case diskSync: // applied through syncedUntil
		}
	}
	return files
}
