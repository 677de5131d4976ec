// Package answer is the last stage of a request: it delivers the response.
//
// A response to another member is sent. One for a part of this member goes into a list, which that part drains within
// the step. It guarantees that an op is answered once, that its duplicates get the same response, and that no response
// leaves before the disk has what it shows.
//
// It decides nothing about the response, and touches no record.
package answer
