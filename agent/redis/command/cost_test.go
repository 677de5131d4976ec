package command_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/store/session"
)

func TestCommands_boundTheirWork(t *testing.T) {
	t.Parallel()
	many, long := "SADD k", "SADD k "+strings.Repeat("a", 60_000)+"b"
	for i := range 5000 {
		many += " member:" + strconv.Itoa(i)
	}
	const one, costly, large = "*2\r\n$1\r\n0\r\n*1\r\n", "-ERR a pattern that takes", "-ERR value is out of range"
	for _, c := range []struct{ fill, read, want string }{
		{many, "SSCAN k 0 COUNT 5000 MATCH *[a-zA-Z0-9]:4999*", one},
		{many, "SSCAN k 0 COUNT 5000 MATCH [" + strings.Repeat("x", 500_000) + "]", costly},
		{many, "SSCAN k 0 COUNT 5000 MATCH " + strings.Repeat("*", 50_000) + "x", costly},
		{long, "SSCAN k 0 MATCH *b", one},
		{many, "SRANDMEMBER k -100000", "*100000\r\n"},
		{"HSET k f " + strings.Repeat("v", 500_000), "HMGET k" + strings.Repeat(" f", 100), "-ERR the reply would be larger than 16 MiB"},
		{long, "SRANDMEMBER k -1000", large},
		{"HSET k f " + strings.Repeat("v", 5000), "HRANDFIELD k -1000", "*1000\r\n"},
		{"HSET k f " + strings.Repeat("v", 5000), "HRANDFIELD k -1000 WITHVALUES", large},
	} {
		d := command.NewDraft(session.AsKey(nil, 0))
		_, change := command.Execute(d.Key, bytes.Fields([]byte(c.fill)), time.Now(), nil)
		d.Apply(change)
		if reply, _ := command.Execute(d.Key, bytes.Fields([]byte(c.read)), time.Now(), nil); !bytes.HasPrefix(reply, []byte(c.want)) {
			t.Errorf("%.40s: %.60q, want %q", c.read, reply, c.want)
		}
	}
}
