package report

import (
	"fmt"
	"strconv"
	"strings"
)

// Header begins a Markdown table whose first column has names, and the others numbers.
func Header(first string, others ...string) string {
	return Row(first, others...) + "| --- |" + strings.Repeat(" ---: |", len(others)) + "\n"
}

// Row formats one row of a table.
func Row(first string, others ...string) string {
	return "| " + first + " | " + strings.Join(others, " | ") + " |\n"
}

// Decimal formats a number with one decimal place.
func Decimal(n float64) string { return strconv.FormatFloat(n, 'f', 1, 64) }

// Count formats a number that is not negative as a whole one, with commas between thousands.
func Count(n float64) string {
	s := strconv.FormatFloat(n, 'f', 0, 64)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Ratio divides two results of Decimal, so that a reader who divides them gets the same. It is
// empty if there is no such ratio.
func Ratio(a, b string) string {
	x, errA := strconv.ParseFloat(a, 64)
	y, errB := strconv.ParseFloat(b, 64)
	if errA != nil || errB != nil || y == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", x/y)
}

// Rounds says how a table's numbers came about. others is the median number of cores that
// other processes used meanwhile.
func Rounds(rounds int, seconds, others float64) string {
	return fmt.Sprintf("\nMedians of %d × %g s; other processes used %.2f cores.\n", rounds, seconds, max(0, others))
}
