// Package transfer sends records that other members lack: all old records to learners, and to
// replicas in sync the records that they have missed.
//
// It promises that a member never has more than Params.BulkWindow bytes on their way, and fewer
// if they queue up on a slow link, and that of each session only the latest record is sent. It does
// not decide what a member lacks: packages catchup, commit and repair do.
package transfer
