package resp

import (
	"bytes"
	"testing"
)

func TestPairs_inBothVersions(t *testing.T) {
	t.Parallel()
	reply := AppendPair(AppendPairs(AppendArray(nil, 2), 1))
	reply = AppendNullArray(AppendDouble(AppendBulk(reply, "\r\n&"), 1.5))
	if first, rest := Cut(AppendInt(bytes.Clone(reply), 1)); !bytes.Equal(first, reply) || string(rest) != ":1\r\n" {
		t.Errorf("cut into %q and %q", first, rest)
	}
	if got := ForVersion2(bytes.Clone(reply), 0); string(got) != "*2\r\n*2\r\n$3\r\n\r\n&\r\n$3\r\n1.5\r\n*-1\r\n" {
		t.Errorf("version 2: %q", got)
	}
	if ForVersion3(reply); string(reply) != "*2\r\n*1\r\n*2\r\n$3\r\n\r\n&\r\n,1.5\r\n_\r\n" {
		t.Errorf("version 3: %q", reply)
	}
}
