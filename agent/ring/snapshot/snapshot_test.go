package snapshot

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/api"
)

func sample(t testing.TB) (File, []byte) {
	t.Helper()
	f := File{api.Snapshot{Cluster: "3f9a", Created: time.Unix(1e9, 0).UTC(), Epoch: 17, Members: []string{"web1"}}, []byte("\n\x00table\n")}
	b, err := f.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return f, b
}

func TestDecode(t *testing.T) {
	t.Parallel()
	want, file := sample(t)
	if got, err := Decode(file); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v, want %+v", got, err, want)
	}
	for n := range file {
		if _, err := Decode(file[:n]); !errors.Is(err, ErrDamaged) {
			t.Errorf("cut to %d of %d bytes: %v", n, len(file), err)
		}
		changed := bytes.Clone(file)
		changed[n] ^= 1
		if _, err := Decode(changed); err == nil {
			t.Errorf("byte %d is wrong, and that is not noticed", n)
		}
	}
	for text, want := range map[string]error{
		strings.Replace(string(file), "snapshot 1", "snapshot 2", 1): ErrNewer,
		"node_name = \"web1\"\n":                                     ErrForeign,
	} {
		if _, err := Decode([]byte(text)); !errors.Is(err, want) {
			t.Errorf("%.20q: %v, want %v", text, err, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	_, file := sample(f)
	f.Add(file)
	f.Add(file[:len(file)-1])
	f.Add([]byte(firstLine + "{}\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		file, err := Decode(b)
		if err != nil {
			return
		}
		again, err := file.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Decode(again); err != nil || !bytes.Equal(got.Table, file.Table) {
			t.Fatalf("encoded again: %v", err)
		}
	})
}
