package files

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/compress"
	"github.com/rondel-project/rondel/agent/proxy/header"
)

// Coding is the Content-Encoding of a compressed copy beside a file, or "" for the file itself.
type Coding string

func (c Coding) extension() string {
	switch c {
	case "br":
		return ".br"
	case "gzip":
		return ".gz"
	}
	return ""
}

// Codings returns those that the client accepts, the preferred one first.
func Codings(q *http1.Request) []Coding {
	if q.Value("accept-encoding") == nil || q.Value("range") != nil {
		return nil
	}
	switch br, gzip := compress.Weight(q, "br"), compress.Weight(q, "gzip"); {
	case gzip > 0 && br >= gzip:
		return []Coding{"br", "gzip"}
	case gzip > 0 && br > 0:
		return []Coding{"gzip", "br"}
	case gzip > 0:
		return []Coding{"gzip"}
	case br > 0:
		return []Coding{"br"}
	}
	return nil
}

// Info identifies the content of a file.
type Info struct {
	Size     int64
	Modified int64 // in Unix nanoseconds
	Coding   Coding
	// Digest is a hash of the content. It is 0 for most files above maxHashed.
	Digest uint64
}

// source is the content of a file.
type source interface {
	io.ReadSeeker
	io.ReaderAt
}

// File is an open file. Requests share a small one, so it never changes.
type File struct {
	Info
	place           Place
	mediaType, etag string
	varies          bool   // other clients may get another coding
	fields          []byte // of a response with the whole file, except its type

	lasting bool // every change of the file changes its version

	small   []byte      // the whole content, unless content is set
	content interface { // of a large file
		source
		io.Closer
	}
	reuse func() bool // keeps a large file open for another request, if it can; may be nil
}

func newFile(name string, place Place, info Info) *File {
	f := &File{Info: info, place: place, mediaType: Type(name)}
	f.etag = `"` + strconv.FormatUint(cmp.Or(f.Digest, uint64(f.Modified)), 16) + "-" + strconv.FormatInt(f.Size, 16) + f.Coding.extension() + `"`
	f.varies = f.Coding != "" || compress.Shrinks([]byte(f.mediaType))
	f.fields = header.AppendLength(make([]byte, 0, 160), f.Size)
	f.fields = header.AppendField(f.fields, "ETag", f.etag)
	if f.hasRealTime() { // otherwise browsers would keep the file for a tenth of its apparent age
		f.fields = header.AppendField(f.fields, "Last-Modified", f.modTime().Format(http.TimeFormat))
	}
	f.fields = header.AppendField(f.fields, "Accept-Ranges", "bytes")
	return f
}

// modTime returns the time of modification, or the zero time if that says nothing.
func (f *File) modTime() time.Time {
	if !f.hasRealTime() {
		return time.Time{}
	}
	return time.Unix(0, f.Modified).UTC()
}

func (f *File) reader() source {
	if f.content != nil {
		return f.content
	}
	return bytes.NewReader(f.small)
}

// Place returns where the file really is.
func (f *File) Place() Place { return f.place }

// Release ends the use of the file.
func (f *File) Release() {
	if f.content != nil && (f.reuse == nil || !f.reuse()) {
		_ = f.content.Close() // it was only read
	}
}
