//go:build !unix

package descriptors

func limit() int { return 0 }

func lowestFree(int) int { return 0 }
