// Package pattern turns nginx's regular expressions into those of routes, and compares the sets of paths that
// they match: whether two overlap, whether one covers another, and whether one is only a list of prefixes.
//
// Comparisons have a limit of work. Beyond it, patterns count as overlapping, and none as covering another.
package pattern
