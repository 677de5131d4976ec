package outcomes

import (
	"math"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// Counts are requests by how they have ended.
type Counts struct {
	Requests uint64
	Failed   uint64 // with a status from 500, or without a response
	Rejected uint64 // with a status from 400 to 499
}

// Plus returns the sum.
func (c Counts) Plus(o Counts) Counts {
	return Counts{c.Requests + o.Requests, c.Failed + o.Failed, c.Rejected + o.Rejected}
}

// Minus returns the difference. No count falls below zero.
func (c Counts) Minus(o Counts) Counts {
	return Counts{c.Requests - min(c.Requests, o.Requests), c.Failed - min(c.Failed, o.Failed), c.Rejected - min(c.Rejected, o.Rejected)}
}

// Share is the part of some requests that went wrong.
type Share struct{ Bad, Of uint64 }

// Failures returns the share of the requests that failed.
func (c Counts) Failures() Share { return Share{min(c.Failed, c.Requests), c.Requests} }

// Rejections returns the share of the requests that were rejected.
func (c Counts) Rejections() Share { return Share{min(c.Rejected, c.Requests), c.Requests} }

// Ratio returns the share from 0 to 1.
func (s Share) Ratio() float64 { return float64(s.Bad) / float64(max(s.Of, 1)) }

// Percent returns the share in percent.
func (s Share) Percent() int { return int(math.Round(100 * s.Ratio())) }

// Exceeds reports whether a share is at least twice another, and too far from it for chance: by three standard
// errors of their difference.
func (s Share) Exceeds(o Share) bool {
	if s.Of == 0 || o.Of == 0 {
		return s.Bad > 0
	}
	both := Share{s.Bad + o.Bad, s.Of + o.Of}.Ratio()
	spread := math.Sqrt(both * (1 - both) * (1/float64(s.Of) + 1/float64(o.Of)))
	return s.Ratio() >= 2*o.Ratio() && s.Ratio()-o.Ratio() > 3*spread
}

// The least shares that are worth a word. Every site rejects some requests, such as those of scanners.
const (
	NotableFailures   = 0.05
	NotableRejections = 0.5
)

// Subject is whose requests are counted. An instance has all three fields. A service as a whole has only Service,
// the proxy of a machine only Member, and the whole site none.
type Subject struct {
	Service  string
	Member   member.ID
	Instance string
}

// whole returns what a subject is a part of: an instance's service, or else the site.
func (s Subject) whole() Subject {
	if s.Instance != "" {
		return Subject{Service: s.Service}
	}
	return Subject{}
}

// Row is the counts of one subject at one proxy.
type Row struct {
	Subject
	Counts
}
