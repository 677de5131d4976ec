package rediscopy

import (
	"slices"
	"strings"
	"testing"
)

const twoReplicas = "role:master\r\nslave0:ip=10.0.0.2,port=6379,state=online,offset=1,lag=0\r\nslave1:ip=fd00::3,port=6380,state=online,offset=1,lag=0\r\n"

func TestNoteReplicas_keepsThoseThatHaveLeft(t *testing.T) {
	t.Parallel()
	var s Server
	for _, info := range []string{twoReplicas, twoReplicas, "role:master\r\n"} {
		s.noteReplicas(info, "id")
	}
	if want := []replica{{"10.0.0.2:6379", "id"}, {"[fd00::3]:6380", "id"}}; !slices.Equal(s.replicas, want) {
		t.Errorf("%v", s.replicas)
	}
}

func FuzzNoteReplicas(f *testing.F) {
	f.Add(twoReplicas)
	f.Fuzz(func(t *testing.T, info string) {
		var s Server
		if s.noteReplicas(info, "id"); len(s.replicas) > min(maxReplicas, strings.Count(info, "slave")) {
			t.Errorf("%v", s.replicas)
		}
	})
}
