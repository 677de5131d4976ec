package verdict

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

// longGone advises to remove any member.
type longGone struct{}

func (longGone) ForceLeaveAdvice(names []string) string {
	return "rondel force-leave " + strings.Join(names, " ")
}

func (longGone) RecoverAdvice(absent []string) string {
	return "rondel operator raft recover " + strings.Join(absent, " ")
}

// facts describes a cluster by a letter for each member: v votes and n does not. V and N have failed.
func facts(members string) Facts {
	f := Facts{Self: "web1", Table: &ring.Table{Epoch: 1}, HasLeader: true, Removal: longGone{}, TooFar: gossip.LAN.TooFar}
	for i, kind := range members {
		name := fmt.Sprint("web", i+1)
		m := ring.Member{Num: member.Number(i + 1), ID: member.ID(name), Name: name, Boot: member.Boot{byte(i)}, State: ring.Down}
		if kind >= 'a' {
			m.State = ring.Up
			f.Present = append(f.Present, Member{ID: m.ID, Boot: m.Boot, Name: name, TCP: name + ":8702"})
		}
		if kind == 'v' || kind == 'V' {
			f.Voters = append(f.Voters, m.ID)
		}
		f.Table.Members = append(f.Table.Members, m)
	}
	return f
}

func TestEvaluate_majority(t *testing.T) {
	t.Parallel()
	for members, want := range map[string]string{
		"v": "", "vn": "", "vN": "", "vvv": "", "vvvNN": "", "vvvvVnn": "",
		"vv": "2 of 2 voters", "vnn": "which members vote", "vvVn": "which members vote", "vvvV": "which members vote", "vvvVV": "which members vote",
		"vvV": "rondel force-leave web3",
	} {
		if got := strings.Join(Evaluate(facts(members)).Reasons(), "; "); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", members, got, want)
		}
	}
}

func TestEvaluate_namesTheCauseFirst(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Facts){
		"web2 cannot reach web1 at web1:8702 (TCP)":   func(f *Facts) { f.ShortSlots, f.Present[1].NoTCP = 5, []string{f.Present[0].Boot.String()} },
		"web3 cannot write":                           func(f *Facts) { f.Present[2].Disk = "full" },
		"rondel operator raft recover web2 web3 web4": func(f *Facts) { f.HasLeader, f.Present = false, f.Present[:1] },
		"nobody has taken over from web4":             func(f *Facts) { f.Present = f.Present[:3] },
		"web4 is stopping":                            func(f *Facts) { f.Table.Members[3].State = ring.Stopping },
		"web2 is stopping":                            func(f *Facts) { f.Present[1].Stopping = true },
		"knows no leader":                             func(f *Facts) { f.Table = &ring.Table{} },
		"not spread over the zones":                   func(f *Facts) { f.Table.Members[3].Zone = "b" },
	} {
		f := facts("vvvn")
		change(&f)
		if got := Evaluate(f).Reasons(); len(got) == 0 || !strings.Contains(got[0], want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestEvaluate_oneStateOfAMember(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string
	}{
		"the leader knows of its death": {func(f *Facts) { f.Table.Members[4].State = ring.Down }, "stopped responding"},
		"only a probe knows":            {func(f *Facts) { f.Present[4].Silent = true }, "stopped responding"},
		"killed while it stopped":       {func(f *Facts) { f.Present[4].Stopping, f.Table.Members[4].State = true, ring.Down }, "stopped responding"},
		"killed while it joined":        {func(f *Facts) { f.Present[4].Silent, f.Table.Members = true, f.Table.Members[:4] }, "stopped responding"},
		"its links fail too": {func(f *Facts) {
			f.Table.Members[4].State, f.Present[0].NoTCP = ring.Down, []string{f.Present[4].Boot.String()}
		}, "stopped responding"},
		"it is sick": {func(f *Facts) {
			f.Table.Members[4].State, f.Sick = ring.Down, []leader.Sick{{ID: "web5", Why: "slow", IsOut: true}}
		}, "web5 is sick"},
		"it is sick, and gossip wavers": {func(f *Facts) { f.Present, f.Sick = f.Present[:4], []leader.Sick{{ID: "web5"}} }, "web5 is sick"},
		"it has no descriptors": {func(f *Facts) {
			f.Present[4].NoDescriptors, f.Present[0].NoTCP = true, []string{f.Present[4].Boot.String()}
		}, "web5 has no file descriptors"},
		"it has restarted": {func(f *Facts) { f.Table.Members[4].State, f.Present[4].Boot = ring.Down, member.Boot{9} }, "is alive"},
	} {
		f := facts("vvvnn")
		c.change(&f)
		v := Evaluate(f)
		for _, words := range []string{"stopped responding", "is alive", "is stopping", "cannot reach", "web5 is sick", "web5 has no file descriptors"} {
			if said := fmt.Sprint(v); strings.Contains(said, words) != (words == c.want) || len(v.Reasons()) == 0 {
				t.Errorf("%s: %s, want only %q, and no restart", name, said, c.want)
			}
		}
	}
}

func TestEvaluate_blockedMemberIsAlive(t *testing.T) {
	t.Parallel()
	f := facts("vvvnn")
	blocked := []string{f.Present[4].Boot.String()}
	f.Table.Members[4].State, f.Present[0].NoTCP, f.Present[0].OnlyUDP = ring.Down, blocked, blocked
	if got := fmt.Sprint(Evaluate(f)); strings.Contains(got, "stopped responding") || !strings.Contains(got, "firewall") || !strings.Contains(got, "web5 is alive") {
		t.Errorf("%s, want the firewall, and no failure", got)
	}
}

func TestEvaluate_blamesAFirewallOnlyIfNothingElseExplainsALink(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		tcp       bool
		roundTrip time.Duration // negative: no connection is accepted
		want      string
	}{
		{true, -1, "firewall"}, {false, 0, "firewall"}, {true, 0, "MTU"},
		{false, 100 * time.Millisecond, `takes 100 ms, and the profile "lan" waits only 80 ms: set profile = "wan"`}, {true, time.Second, "takes 1000 ms"},
	} {
		f := facts("vvv")
		from, run := &f.Present[0], f.Present[1].Boot.String()
		if from.NoUDP = []string{run}; c.tcp {
			from.NoTCP, from.NoUDP = from.NoUDP, nil
		}
		if c.roundTrip >= 0 {
			from.RoundTrips = map[string]time.Duration{run: c.roundTrip}
		}
		if got := fmt.Sprint(Evaluate(f)); !strings.Contains(got, c.want) || strings.Contains(got, "firewall") != (c.want == "firewall") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestEvaluate_restartedAgentIsNotToBeRemoved(t *testing.T) {
	t.Parallel()
	f := facts("vvv")
	f.Table.Members[0].State = ring.Down
	if got := fmt.Sprint(Evaluate(f)); strings.Contains(got, "force-leave") || !strings.Contains(got, "not up in the ring yet") {
		t.Errorf("%s, want it to wait for the ring", got)
	}
}
