// Package forward carries one request to an instance, and the response back.
//
// Event loops and goroutines, in package server, go through the same steps of an [Exchange]. A step
// that finds a connection not ready says so. In a loop that means to come back later, and in a
// goroutine that its deadline has passed.
//
//	client.go              the client connection, as requests use it
//	policy.go              what others decide
//	exchange.go            one request: tries, one after another
//	steps.go               what an event loop calls: the steps that never wait
//	request.go, upload.go  what instances are sent: the head, the body
//	await.go               waiting for the head of the response
//	response.go, relay.go  what clients are sent: the head, the body
//	retry.go, reset.go     what follows when an instance has failed
//	abandoned.go           what follows when a client has left before the response
//	upgrade.go             the switch to another protocol; package tunnel follows
//	log.go                 the end: metrics and the access log
//
// It promises:
//
//   - A request that provably did not reach an instance is tried again whatever its method; any
//     other only when it may be repeated, its whole body can be, and no byte of a response has left.
//   - What leaves is what came in, byte for byte, except for what RFC 9110 makes a proxy change
//     (hop-by-hop fields, Via, Date, Max-Forwards) and the headers of the contract. Request trailers
//     are checked and dropped, response trailers pass.
//   - Clients and instances may speak HTTP/2; all of this holds for them alike.
//   - A client that hangs up ends the request at the instance, which is not blamed. With max_connections
//     the request counts there until the instance responds or closes.
//
// It decides nothing about routes, sessions and instances: see [Policy].
package forward
