package safetemplate

import "strings"

// checkPath returns the end of the path whose first slash is at start. A value must not lead out of the path, or cut
// off its rest. A value that begins the path is exempt, because it can name any page anyway.
func (r rendered) checkPath(start int) (end int, fault *linkFault) {
	end = r.findEnd(start, "?#", "")
	start += len("/")
	for len(r.values) > 0 && r.values[0].from <= start {
		r.values = r.values[1:]
	}
	if len(r.values) == 0 || r.values[0].from > end {
		return end, nil
	}
	if fault := r.findParentSegment(start, end); fault != nil {
		return end, fault
	}
	if r.isInValue(end) && r.cutsPath(end) {
		return end, &linkFault{r.values[0].action, pathCut}
	}
	return end, nil
}

// findParentSegment returns the first value that is part of a ".." segment in the path text[start:end], or nil.
func (r rendered) findParentSegment(start, end int) *linkFault {
	for start < end {
		segment := r.text[start:end]
		if i := strings.IndexAny(segment, `/\`); i >= 0 {
			segment = segment[:i]
		}
		if isParentSegment(segment) {
			r.skipTo(start)
			if len(r.values) > 0 && r.values[0].from < start+len(segment) {
				return &linkFault{r.values[0].action, pathLeft}
			}
		}
		start += len(segment) + len("/")
	}
	return nil
}

// isParentSegment accepts the spellings of ".." that browsers do.
func isParentSegment(s string) bool {
	return s == ".." || strings.EqualFold(s, ".%2e") || strings.EqualFold(s, "%2e.") || strings.EqualFold(s, "%2e%2e")
}

// cutsPath reports whether the first value starts a query at offset, although the template has a further path segment
// or its own query after the value.
func (r rendered) cutsPath(offset int) bool {
	v := r.values[0]
	if r.text[offset] != '?' || !strings.Contains(r.text[offset:v.to], "=") {
		return false
	}
	rest := r.text[r.findEnd(v.to, "", "/?#&,;)"):]
	if query, ok := strings.CutPrefix(rest, "?"); ok {
		return query != "" && (isAlphanumeric(query[0]) || query[0] == '_') // otherwise the sentence is a question
	}
	return strings.HasPrefix(rest, "/")
}
