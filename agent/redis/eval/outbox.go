package eval

import (
	"fmt"

	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
)

// Limits of an outbox. Each message costs a round trip to all members, when the script's time is over.
const (
	maxMessages     = 1000
	maxMessageBytes = 2 << 20
)

// outbox has what the scripts of a request publish, until their effect is written.
type outbox struct {
	messages [][2][]byte // channel and text
	bytes    int
}

func (o *outbox) add(channel, text []byte) error {
	if o.bytes += len(channel) + len(text); o.bytes > maxMessageBytes || len(o.messages) == maxMessages {
		return fmt.Errorf("%w: it can publish %d messages and %d MiB", script.ErrLimit, maxMessages, maxMessageBytes>>20)
	}
	o.messages = append(o.messages, [2][]byte{channel, text})
	return nil
}

// before returns the messages followed by replies. So they reach the client's agent once, however often an owner
// repeats its response.
func (o *outbox) before(replies []byte) []byte {
	if len(o.messages) == 0 {
		return replies
	}
	var out []byte
	for _, m := range o.messages {
		out = resp.AppendBulk(resp.AppendBulk(resp.AppendPush(out, 2), m[0]), m[1])
	}
	return append(out, replies...)
}

// cutOutbox reverses before. No reply begins as a message does.
func cutOutbox(b []byte) (o outbox, replies []byte) {
	for len(b) > 0 && b[0] == '>' {
		var channel, text resp.Item
		_, b = resp.Next(b)
		channel, b = resp.Next(b)
		text, b = resp.Next(b)
		o.messages = append(o.messages, [2][]byte{channel.Text, text.Text})
	}
	return o, b
}
