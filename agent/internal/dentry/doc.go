// Package dentry answers questions about paths from the kernel's cache of directory entries. It
// never waits for a disk or a network, so event loops may use it. Its answers are as current as
// those of stat.
//
// A path that is not cached is reported as not known; a lookup by package os then caches it. No
// path is known before Linux 5.12, or on other systems.
package dentry
