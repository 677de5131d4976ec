package sessions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

// fewSessions can be examined in about the time that it takes to ask a member.
const fewSessions = 2048

// Scan lists the matching sessions among roughly f.Limit from f.Start on. next is the position to
// go on from, or 0 after the last. A store outside of the members lists all at once.
func (s *Sessions) Scan(ctx context.Context, f session.Filter) (list []session.Summary, next session.Position, err error) {
	if s.Backend != nil {
		f.Limit = 0
		list, err = s.listBackend(ctx, f)
		return list, 0, err
	}
	if f.Tally {
		f.End = session.Positions
		return s.listRange(ctx, f)
	}
	list, next, err = s.scan(ctx, f, f.Limit)
	if err == nil && len(list) == 0 && next != 0 { // a rare pattern: save the client some empty pages
		f.Start = next
		return s.scan(ctx, f, fewSessions)
	}
	return list, next, err
}

// scan examines about count sessions, assuming that all slots are as full as those of this member.
func (s *Sessions) scan(ctx context.Context, f session.Filter, count int) ([]session.Summary, session.Position, error) {
	if id := session.ID(f.Prefix); id.IsUnsharded() {
		f.Limit = count
		return s.scanUnsharded(ctx, id, f)
	}
	f.End = session.Positions
	if own := s.Figures(); own.Open > 0 && count > 0 {
		perPosition := float64(own.Owned) / float64(own.Open*session.SlotParts)
		if perPosition*float64(session.Positions) > fewSessions { // less than a bucket would cost the owner as much
			f.End = min(f.End, f.Start+1+max(session.PartsPerBucket, session.Position(float64(count)/perPosition)))
		}
	}
	return s.listRange(ctx, f)
}

// scanUnsharded lists the next parts of the one slot that has the prefix's database.
func (s *Sessions) scanUnsharded(ctx context.Context, prefix session.ID, f session.Filter) ([]session.Summary, session.Position, error) {
	f.From, _ = prefix.Slot()
	f.OneSpan, f.FromPart, f.End = true, session.PartAt(f.Start), session.PositionOf(f.From+1, 0)
	pages, err := s.listOwned(ctx, f)
	if err != nil {
		return nil, 0, err
	}
	for _, p := range pages {
		if len(p.Slots) > 0 {
			return merge(p.Sessions, 0), p.NextPart.Position(), nil
		}
	}
	return nil, 0, errMoving
}

// listRange lists the sessions from f.Start on, up to f.End at most, and returns the position after them.
func (s *Sessions) listRange(ctx context.Context, f session.Filter) ([]session.Summary, session.Position, error) {
	f.BySlot, f.MayCut, f.From = true, true, f.Start.Slot()
	for range listTries {
		pages, err := s.listOwned(ctx, f)
		if err != nil {
			return nil, 0, err
		}
		if all, listed := join(pages, f.From); listed > f.From {
			end := min(f.End, session.PositionOf(listed, 0))
			for _, p := range pages {
				end = min(end, cmp.Or(p.Cut, end))
			}
			return merge(within(all, f.Start, end), 0), end % session.Positions, nil
		}
		select {
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		case <-time.After(listPause):
		}
	}
	return nil, 0, errMoving
}

// within returns the lines from start up to, but excluding, end. One owner may have listed further than another.
func within(lines []session.Summary, start, end session.Position) []session.Summary {
	return slices.DeleteFunc(lines, func(x session.Summary) bool {
		h, _ := x.ID.Slot()
		p := session.PositionOf(h, session.PartOf(x.ID))
		return p < start || p >= end
	})
}
