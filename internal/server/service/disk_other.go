//go:build !linux && !darwin

package service

import "errors"

func measureDisk(string) (diskSpace, error) { return diskSpace{}, errors.ErrUnsupported }
