package message_test

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/store/replicate/message"
	"github.com/rondel-project/rondel/agent/store/replicate/messagetest"
)

func TestMessage_roundTrip(t *testing.T) {
	t.Parallel()
	for _, m := range messagetest.Samples("an id") {
		b := message.Append(nil, m, 1e9)
		got, err := message.Decode(b, 1e9)
		if err != nil || reflect.TypeOf(got) != reflect.TypeOf(m) || !bytes.Equal(message.Append(nil, got, 1e9), b) {
			t.Errorf("%T came back as %+v, %v", m, got, err)
		}
		for i := range b {
			if m, err := message.Decode(b[:i], 1e9); err == nil {
				t.Errorf("%T cut at %d of %d is accepted", m, i, len(b))
			}
		}
		if _, err := message.Decode(append(b, 0), 1e9); err == nil {
			t.Errorf("%T with an extra byte is accepted", m)
		}
	}
}

// The file has the samples as release e4bf5682 encodes them. Its agents expect these bytes, padding included.
func TestMessage_keepsTheBytesOfProtocol6(t *testing.T) {
	t.Parallel()
	released, err := os.ReadFile("testdata/protocol6.txt")
	if err != nil {
		t.Fatal(err)
	}
	encoded := map[string]bool{}
	for _, m := range messagetest.Samples("an id") {
		encoded[fmt.Sprintf("%T %x\n", m, message.Append(nil, m, 1e9))] = true
	}
	for line := range strings.Lines(string(released)) {
		if !encoded[line] {
			t.Errorf("no sample is encoded as %s", line)
		}
	}
}

func TestMessage_ignoresTheFlagThatProtocol6SetsInAReadReport(t *testing.T) {
	t.Parallel()
	m, err := message.Decode([]byte("\x17\x01\x04\x01\x00\x01\x05\x05an id\x00\x00"), 1e9)
	if report, ok := m.(*message.ReadReport); err != nil || !ok || len(report.Uses) != 1 || report.Uses[0].ID != "an id" {
		t.Errorf("got %+v, %v", m, err)
	}
}
