package request

// A request keeps the text of its table cells, and the fingerprint covers that text. A rerun of a file is therefore a
// replay even if the policy has declared a type in the meantime.

import (
	"encoding/json"
	"fmt"
	"maps"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/internal/text/safetemplate"
	"github.com/notifier/notifier/policy"
)

// convertCell returns a cell's value in the declared type. Text that is no boolean, list or object stays a string,
// which the policy then rejects. Only a number has an error of its own, because it may need the file's locale.
func convertCell(text, locale string, typ policy.DataType) (any, error) {
	switch typ {
	case policy.TypeNumber:
		digits, err := cell.Number(text, locale)
		return json.Number(digits), err
	case policy.TypeBoolean:
		if value, ok := cell.Bool(text); ok {
			return value, nil
		}
	case policy.TypeList:
		if items, ok := cell.ListValue(text); ok {
			return items, nil
		}
	case policy.TypeString, policy.TypeObject:
	}
	return text, nil
}

// checkData validates a request's data, with its table cells converted to their declared types.
func checkData(p *policy.Policy, req *notifier.Request) error {
	data := req.Data
	if len(req.Cells) > 0 {
		data = maps.Clone(data)
	}
	for _, name := range req.Cells {
		text, ok := data[name].(string)
		if !ok {
			continue
		}
		value, err := convertCell(text, req.CellLocale, p.Data[name].Type)
		if err != nil {
			return invalidField("data."+name, fmt.Sprintf("message type %s requires a number: %v", p.Type, err))
		}
		data[name] = value
	}
	return p.CheckData(data)
}

// markTableCells returns data with the variables named in req.Cells marked as table cells. It does not modify data.
func markTableCells(p *policy.Policy, req *notifier.Request, data map[string]any) map[string]any {
	if len(req.Cells) == 0 {
		return data
	}
	data = maps.Clone(data)
	for _, name := range req.Cells {
		text, ok := data[name].(string)
		if !ok {
			continue
		}
		typ := p.Data[name].Type
		if value, err := convertCell(text, req.CellLocale, typ); typ != "" && err == nil {
			data[name] = safetemplate.TypedCell(text, req.CellLocale, value)
		} else {
			data[name] = safetemplate.Cell(text, req.CellLocale)
		}
	}
	return data
}
