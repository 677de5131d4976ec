package command_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
)

func TestPexpiretime_doesNotDependOnWhenItIsRead(t *testing.T) {
	t.Parallel()
	end := time.UnixMicro(5_000_700)
	for left := time.Second; left < time.Second+time.Millisecond; left += 100 * time.Microsecond {
		reply, _ := command.Execute(command.Key{Type: command.String, Left: left}, bytes.Fields([]byte("PEXPIRETIME k")), end.Add(-left), nil)
		if string(reply) != ":5000\r\n" {
			t.Errorf("with %v left: %q", left, reply)
		}
	}
}
