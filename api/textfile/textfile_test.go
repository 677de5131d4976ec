package textfile

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"
)

func wide(order binary.AppendByteOrder, text string) string {
	var out []byte
	for _, u := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, u)
	}
	return string(out)
}

func zipped(t *testing.T, text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write([]byte(text))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestRead_allFormsGiveTheSameText(t *testing.T) {
	const text = "a = \"é😀\"\nb = 2\n"
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	for _, form := range []string{
		text, crlf, crlf + "\x1a", strings.ReplaceAll(text, "\n", "\r"), "\ufeff" + text, strings.Replace(text, "b", "\ufeffb", 1),
		wide(binary.LittleEndian, "\ufeff"+crlf), wide(binary.BigEndian, "\ufeff"+text), wide(binary.LittleEndian, text), wide(binary.BigEndian, text),
		zipped(t, "\ufeff"+crlf),
	} {
		if got, err := Read(strings.NewReader(form)); err != nil || string(got) != text {
			t.Errorf("%q reads as %q, %v", form, got, err)
		}
	}
}

func TestRead_namesTheCause(t *testing.T) {
	for want, data := range map[string]string{
		"UTF-32": "\xff\xfe\x00\x00a\x00\x00\x00", "UTF-16": "\xff\xfea\x00\n", "zip": "PK\x03\x04", "decompress": "\x1f\x8b",
		"larger than 4MiB": zipped(t, strings.Repeat(" ", MaxSize+1)),
	} {
		if _, err := Read(strings.NewReader(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, seed := range []string{"", "a\r\n", "\xff\xfe\x00\xd8", "\x1f\x8b\x08", "\ufeff\ufeff"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data string) {
		if text, _ := Read(strings.NewReader(data)); bytes.HasPrefix(text, []byte(byteOrderMark)) {
			t.Fatalf("%q keeps its mark", data)
		}
	})
}
