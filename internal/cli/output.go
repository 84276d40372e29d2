package cli

import (
	"io"
	"sync/atomic"
)

// checkedOutput records the first failed write, so that a command need not check every line that it prints.
type checkedOutput struct {
	w      io.Writer
	failed atomic.Pointer[error]
}

func (o *checkedOutput) Write(p []byte) (int, error) {
	n, err := o.w.Write(p)
	if err != nil {
		o.failed.CompareAndSwap(nil, &err)
	}
	return n, err
}

// err returns the error of the first failed write, or nil.
func (o *checkedOutput) err() error {
	if err := o.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// unwrapOutput returns the writer behind a checkedOutput, for callers that need the file. Other writers are returned as is.
func unwrapOutput(w io.Writer) io.Writer {
	if o, ok := w.(*checkedOutput); ok {
		return o.w
	}
	return w
}
