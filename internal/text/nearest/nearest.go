// Package nearest suggests corrections for typos.
package nearest

import (
	"cmp"
	"slices"
)

// Word returns the word that is closest to typed, or "" if none is close.
func Word(typed string, words []string) (word string) {
	// Allow two typos, or fewer in a short word, because most short words resemble each other.
	least := min(2, len(typed)/2) + 1
	for _, w := range words {
		if d := editDistance(typed, w); d < least {
			word, least = w, d
		}
	}
	return word
}

// First returns up to most words, ordered by similarity to typed. Omitted letters are free, so a
// prefix matches every word that starts with it.
func First(typed string, words []string, most int) []string {
	typos := func(w string) int { return editDistance(typed, w) - max(len(w)-len(typed), 0) }
	sorted := slices.SortedFunc(slices.Values(words), func(a, b string) int {
		return cmp.Or(cmp.Compare(typos(a), typos(b)), cmp.Compare(editDistance(typed, a), editDistance(typed, b)), cmp.Compare(a, b))
	})
	return sorted[:min(most, len(sorted))]
}

// editDistance returns the number of insertions, deletions, substitutions and swaps of adjacent letters that turn a into b.
func editDistance(a, b string) int {
	// The rows hold the distances from a[:i-1], a[:i] and a[:i+1] to each prefix of b.
	previous := make([]int, len(b)+1)
	row := make([]int, len(b)+1)
	next := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		next[0] = i + 1
		for j := range len(b) {
			change := row[j]
			if a[i] != b[j] {
				change++
			}
			swapped := i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j]
			if swapped {
				change = min(change, previous[j-1]+1)
			}
			next[j+1] = min(change, next[j]+1, row[j+1]+1)
		}
		previous, row, next = row, next, previous
	}
	return row[len(b)]
}
