// Package saved is the file in which an agent keeps its sessions from an orderly stop to the next start.
//
// It guarantees that a file is read at most once, since sessions change afterwards, and that a
// truncated or corrupt file yields the slots before the fault and nothing else. Only a file that was
// loaded whole is deleted.
//
// The file is a format number and frames: the header, then the records of each slot, unless those are in a
// log. A frame is its
// length, its bytes and their CRC-32C. No frame is longer than the file. The package does not read
// the records.
package saved
