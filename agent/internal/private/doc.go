// Package private knows the files that no visitor may get: the agent's data directory, and the keys
// and secrets that its configuration names.
//
// It compares files, not names, so links, hard links, mounts and a file system that ignores case
// make no difference. It looks at the disk for each question, because keys are replaced while the
// agent runs.
package private
