//go:build !unix

package config

// readStamp returns no stamp, so every poll reads every file. Without ctime, an edit can leave the metadata unchanged.
func readStamp(string) (s stamp, ok bool) { return stamp{}, false }
