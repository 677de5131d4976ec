package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxSize limits a file that is read whole, in case a path names a device or a log by mistake.
// It applies after decompression.
const MaxSize = 4 << 20

const byteOrderMark = "\ufeff"

// ErrUTF16 means that a stream is in UTF-16, which only the functions for whole files convert.
var ErrUTF16 = errors.New("the file is in UTF-16")

// ReadFile returns the text of a file.
func ReadFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return Read(f)
}

// Read returns the text that r has, of at most MaxSize bytes.
func Read(r io.Reader) ([]byte, error) {
	plain, err := decompress(r)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(plain, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxSize {
		return nil, fmt.Errorf("the file is larger than %dMiB, too large for its purpose", MaxSize>>20)
	}
	return Decode(data)
}

// Stream returns a reader for UTF-8 text of any size. Line ends stay as they are.
func Stream(r io.Reader) (*bufio.Reader, error) {
	plain, err := decompress(r)
	if err != nil {
		return nil, err
	}
	start, _ := plain.Peek(4) // the next read reports errors
	if utf16Order(start) != nil {
		return nil, ErrUTF16
	}
	if bytes.HasPrefix(start, []byte(byteOrderMark)) {
		_, err = plain.Discard(len(byteOrderMark))
	}
	return plain, err
}

// archives are the first bytes of formats that have to be unpacked first.
var archives = map[string]string{"PK\x03\x04": "zip", "\x28\xb5\x2f\xfd": "zstd", "\xfd7zX": "xz"}

func decompress(r io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReader(r)
	start, _ := in.Peek(4) // the next read reports errors
	if format, ok := archives[string(start)]; ok {
		return nil, fmt.Errorf("the file is compressed with %s: unpack it", format)
	}
	if !bytes.HasPrefix(start, []byte("\x1f\x8b")) {
		return in, nil
	}
	plain, err := gzip.NewReader(in)
	if err != nil {
		return nil, fmt.Errorf("decompress the file: %w", err)
	}
	return bufio.NewReader(plain), nil
}

// Decode returns data as UTF-8 without a byte order mark, with lines that end in LF. Data in
// neither UTF-8 nor UTF-16 may be binary, and keeps its line ends.
func Decode(data []byte) ([]byte, error) {
	if bytes.HasPrefix(data, []byte("\xff\xfe\x00\x00")) || bytes.HasPrefix(data, []byte("\x00\x00\xfe\xff")) {
		return nil, errors.New("the text is in UTF-32: save it as UTF-8")
	}
	if order := utf16Order(data); order != nil {
		if len(data)%2 != 0 {
			return nil, errors.New("the text begins in UTF-16, but is cut off or continues in another encoding: save it as UTF-8")
		}
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		data = []byte(string(utf16.Decode(units)))
	}
	data = bytes.TrimLeft(data, byteOrderMark)
	if !utf8.Valid(data) {
		return data, nil
	}
	data = bytes.TrimSuffix(data, []byte("\x1a")) // the copy command of Windows appends it
	data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	// Files that were joined with cat have a mark where each began.
	return bytes.ReplaceAll(data, []byte("\n"+byteOrderMark), []byte("\n")), nil
}

// utf16Order returns the byte order of text in UTF-16, nil for other data. Without a mark, the
// first character tells: all formats that Rondel reads begin with ASCII.
func utf16Order(b []byte) binary.ByteOrder {
	switch {
	case len(b) < 2:
	case b[0] == 0xff && b[1] == 0xfe, b[0] != 0 && b[1] == 0:
		return binary.LittleEndian
	case b[0] == 0xfe && b[1] == 0xff, b[0] == 0 && b[1] != 0:
		return binary.BigEndian
	}
	return nil
}

// FirstInvalid returns the number of the first line that is not UTF-8, or 0.
func FirstInvalid(text []byte) int {
	for i, line := range bytes.Split(text, []byte("\n")) {
		if !utf8.Valid(line) {
			return i + 1
		}
	}
	return 0
}
