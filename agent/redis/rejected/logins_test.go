package rejected

import (
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestLogins_areBounded(t *testing.T) {
	t.Parallel()
	c, news := New(hclog.NewNullLogger()), 0
	c.AddLogin("10.1.0.1", WrongPassword)
	for i := range 5000 {
		if c.AddLogin(fmt.Sprintf("10.0.%d.%d", i/256, i%256), NoPassword) {
			news++
		}
	}
	want := map[string]uint64{
		"A Redis client at 10.1.0.1 " + string(WrongPassword):                                 1,
		"A Redis client at one of many addresses, which the log names, " + string(NoPassword): 5000,
	}
	if got := c.Logins(); !maps.Equal(got, want) || news > maxKinds || len(c.logins) > maxKinds+1 {
		t.Errorf("%d addresses are logged and %d remembered; the warnings are %v", news, len(c.logins), got)
	}
}

func TestLogins_expire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(hclog.NewNullLogger())
		for i := range 2 * maxKinds {
			c.AddLogin(fmt.Sprint("10.0.0.", i), NoPassword)
		}
		<-time.After(loginsExpire)
		c.AddLogin("10.0.0.1", NoPassword)
		<-time.After(time.Minute)
		isNews := c.AddLogin("10.1.0.1", NoPassword)
		want := map[string]uint64{"A Redis client at 10.0.0.1 " + string(NoPassword): 2, "A Redis client at 10.1.0.1 " + string(NoPassword): 1}
		if got := c.Logins(); !isNews || !maps.Equal(got, want) {
			t.Errorf("logged: %v; the warnings are %v", isNews, got)
		}
	})
}
