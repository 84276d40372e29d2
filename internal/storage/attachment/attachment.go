// Package attachment defines how both ledgers store a notification's files: a JSON list that
// describes them, and their concatenated contents. Reading a notification needs only the list.
package attachment

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

var errSize = corrupt.Wrap(errors.New("the attachments do not have their recorded sizes"))

// Size returns the total size of the files in bytes.
func Size(files []notifier.Attachment) (size int) {
	for _, f := range files {
		size += len(f.Content)
	}
	return size
}

// Views describes files without their contents.
func Views(files []notifier.Attachment) (views []notifier.AttachmentView) {
	for _, f := range files {
		views = append(views, notifier.AttachmentView{Filename: f.Filename, ContentType: f.ContentType, ContentID: f.ContentID, Size: len(f.Content)})
	}
	return views
}

// Encode returns the stored form of files. data may share memory with them.
func Encode(files []notifier.Attachment) (list, data []byte) {
	list, _ = json.Marshal(Views(files)) // strings and integers always encode
	if len(files) == 1 {
		return list, files[0].Content
	}
	contents := make([][]byte, len(files))
	for i, f := range files {
		contents[i] = f.Content
	}
	return list, bytes.Join(contents, nil)
}

// List decodes a stored list for display. It is empty if there are no files or the list is unreadable.
func List(list []byte) []notifier.AttachmentView {
	views, _ := decodeList(list)
	return views
}

func decodeList(list []byte) ([]notifier.AttachmentView, error) {
	if len(list) == 0 {
		return nil, nil
	}
	var views []notifier.AttachmentView
	if err := corrupt.DecodeJSON(list, &views); err != nil {
		return nil, fmt.Errorf("decode the attachment list: %w", err)
	}
	return views, nil
}

// Decode is the inverse of Encode. The files share memory with data.
func Decode(list, data []byte) (files []notifier.Attachment, err error) {
	views, err := decodeList(list)
	if err != nil {
		return nil, err
	}
	for _, v := range views {
		if v.Size < 0 || v.Size > len(data) {
			return nil, errSize
		}
		files = append(files, notifier.Attachment{Filename: v.Filename, ContentType: v.ContentType, ContentID: v.ContentID, Content: data[:v.Size:v.Size]})
		data = data[v.Size:]
	}
	if len(data) > 0 {
		return nil, errSize
	}
	return files, nil
}
