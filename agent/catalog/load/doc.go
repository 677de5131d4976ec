// Package load holds how busy a member is: the share of its processors in
// use, the requests in flight through its proxy, and the requests per second.
//
// It owns the value, its encoding and its average over time. Only Sampler asks the
// operating system. It does not decide which member gets a request.
package load
