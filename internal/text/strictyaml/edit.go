package strictyaml

import (
	"bytes"
	"errors"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/notifier/notifier/internal/text/textfile"
)

// AppendItem returns a file with one more item in the list under a top-level field. item is YAML on one line, starting with
// "- ". The file must be empty or have only that field. Comments are kept.
func AppendItem(src []byte, field, item string) ([]byte, error) {
	var added yaml.Node
	if err := yaml.Unmarshal([]byte(item), &added); err != nil {
		return nil, err
	}
	return editList(src, field, func(items []*yaml.Node) []*yaml.Node { return append(items, added.Content[0].Content...) })
}

// RemoveItem is like AppendItem, but removes the item with an index.
func RemoveItem(src []byte, field string, index int) ([]byte, error) {
	return editList(src, field, func(items []*yaml.Node) []*yaml.Node { return slices.Delete(items, index, index+1) })
}

func editList(src []byte, field string, edit func([]*yaml.Node) []*yaml.Node) ([]byte, error) {
	src, err := textfile.UTF8(src)
	if err != nil {
		return nil, err
	}
	src = bytes.ReplaceAll(src, []byte("\r\n"), []byte("\n")) // the encoder would add blank lines to comments
	var doc yaml.Node
	if err := yaml.Unmarshal(src, &doc); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	if len(doc.Content) == 0 || len(doc.Content[0].Content) == 0 {
		if len(doc.Content) == 0 && len(bytes.TrimSpace(src)) > 0 { // only comments
			out.Write(append(bytes.TrimSpace(src), '\n'))
		}
		doc = yaml.Node{}
		if err := yaml.Unmarshal([]byte(field+": []"), &doc); err != nil {
			return nil, err
		}
	}
	root := doc.Content[0]
	if len(root.Content) != 2 || root.Content[0].Value != field {
		return nil, errors.New("the file must have only the field " + field)
	}
	list := root.Content[1]
	*list = yaml.Node{Kind: yaml.SequenceNode, Content: edit(list.Content), HeadComment: list.HeadComment, FootComment: list.FootComment}
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(&doc), encoder.Close()); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
