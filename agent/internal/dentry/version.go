package dentry

// Version identifies a file until its content or one of its names changes.
type Version struct {
	device, inode uint64
	changed       int64
}
