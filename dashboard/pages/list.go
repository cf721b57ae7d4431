package pages

import (
	"math"
	"net/url"
	"strconv"
	"strings"
)

// pageSize is the number of rows in a table.
const pageSize = 50

// pager is the position in a list, with links to the adjacent pages.
type pager struct {
	First, Last, Total int
	Previous, Next     string
}

// offset is the index of the first row on the requested page.
func (r request) offset() int {
	number, _ := strconv.Atoi(r.FormValue("page")) // an invalid number selects the first page
	return (min(max(number, 1), math.MaxInt32/pageSize) - 1) * pageSize
}

// lastOffset is the index of the first row on the last page.
func lastOffset(total int) int { return max(total-1, 0) / pageSize * pageSize }

func newPager(r request, offset, total int) pager {
	p := pager{First: offset + 1, Last: min(offset+pageSize, total), Total: total}
	if offset > 0 {
		p.Previous = r.with("page", strconv.Itoa(offset/pageSize))
	}
	if p.Last < total {
		p.Next = r.with("page", strconv.Itoa(offset/pageSize+2))
	}
	return p
}

// with returns the URL of the request with one parameter replaced.
func (r request) with(key, value string) string {
	query := r.URL.Query()
	query.Set(key, value)
	return (&url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: query.Encode()}).String()
}

// list is one page of the rows that match the user's filter.
type list[T any] struct {
	Rows   []T
	Filter string
	Pager  pager
}

// newList keeps the rows whose search text contains every word of the filter.
func newList[T any](r request, rows []T, searchText func(T) []string) list[T] {
	filter := r.FormValue("q")
	if words := strings.Fields(strings.ToLower(filter)); len(words) > 0 {
		var matching []T
		for _, row := range rows {
			if containsAll(strings.ToLower(strings.Join(searchText(row), " ")), words) {
				matching = append(matching, row)
			}
		}
		rows = matching
	}
	offset := min(r.offset(), lastOffset(len(rows)))
	p := newPager(r, offset, len(rows))
	return list[T]{Rows: rows[offset:p.Last], Filter: filter, Pager: p}
}

func containsAll(text string, words []string) bool {
	for _, word := range words {
		if !strings.Contains(text, word) {
			return false
		}
	}
	return true
}

// first returns at most n items.
func first[T any](items []T, n int) []T { return items[:min(len(items), n)] }
