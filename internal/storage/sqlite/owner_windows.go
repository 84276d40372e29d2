package sqlite

// fileOwner is empty, because files inherit their directory's permissions on Windows.
type fileOwner struct{}

func findOwner(string) (fileOwner, error) { return fileOwner{}, nil }

func (fileOwner) give(string) error { return nil }
