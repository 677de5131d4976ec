package catalog

import "testing"

// Release 9cec3f5 wrote this file.
func TestOpenLocal_fileOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	l, err := OpenLocal(LocalOptions{Dir: "testdata/9cec3f5"})
	if err != nil {
		t.Fatal(err)
	}
	r, _, err := l.Registration("shop")
	if err != nil || len(r.Checks) != 3 || r.Checks[0].Healthy != "200,401" {
		t.Fatalf("%+v, %v", r, err)
	}
	if i := l.Instances()[0]; i.Weight != 5 || i.Drain.Reason != "deploy" {
		t.Errorf("%+v", i)
	}
}
