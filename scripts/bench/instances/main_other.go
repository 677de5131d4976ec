//go:build !linux

package main

import "log"

func main() { log.Fatal("network namespaces need Linux") }
