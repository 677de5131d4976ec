package check

import (
	"testing"

	"github.com/rondel-project/rondel/api"
)

func TestMoved_followsOnlyTheInstance(t *testing.T) {
	t.Parallel()
	type c = api.ServiceCheck
	old, port, socket := api.ServiceRegistration{Port: 80}, api.ServiceRegistration{Port: 81}, api.ServiceRegistration{Socket: "/s"}
	for _, x := range []struct {
		from, to    api.ServiceRegistration
		check, want c
		follows     bool
	}{
		{old, port, c{TCP: "80"}, c{TCP: ":81"}, true},
		{old, port, c{TCP: "10.0.0.11:80"}, c{TCP: "10.0.0.11:81"}, true},
		{old, socket, c{TCP: ":80"}, c{TCP: "/s"}, true},
		{socket, port, c{TCP: "/s"}, c{TCP: ":81"}, true},
		{old, port, c{HTTP: "/up"}, c{HTTP: "/up"}, true},
		{old, port, c{HTTP: "http://a:b@localhost/up?x"}, c{HTTP: "http://a:b@localhost:81/up?x"}, true},
		{old, socket, c{HTTP: "http://localhost/up"}, c{HTTP: "/up", Scheme: "http", Host: "localhost"}, true},
		{old, port, c{HTTP: "http://search/up"}, c{HTTP: "http://search/up"}, false},
		{old, port, c{TCP: ":5432"}, c{TCP: ":5432"}, false},
		{old, port, c{TTL: 1}, c{TTL: 1}, false},
	} {
		if got, follows := Moved(x.check, x.from, x.to, "10.0.0.11"); got != x.want || follows != x.follows {
			t.Errorf("%+v becomes %+v, %v", x.check, got, follows)
		}
	}
}
