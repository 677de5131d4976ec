// Package unit reads and writes values that people type: durations ("30s"), sizes ("1MiB") and
// choices ("round_robin"). Files, flags, the environment, the HTTP API and its client share it,
// so that one text has one meaning everywhere.
//
// It rejects numbers without a unit, and ambiguous, negative, empty and extremely large quantities.
// Errors say what would be right, and do not repeat the text. What it writes, every release reads.
// The package does not know what an option is and sets no limits beyond MaxDuration and MaxSize.
package unit
