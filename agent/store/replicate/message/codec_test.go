package message_test

import (
	"bytes"
	"reflect"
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
