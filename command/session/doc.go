// Package session holds the commands about sessions. They use the HTTP API as an application
// would, and the Redis port to copy a Redis.
package session
