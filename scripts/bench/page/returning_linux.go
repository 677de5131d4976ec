package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// absence is how long a returning user stays away at least.
const absence = 61 * time.Second

// visitors are the browsers of one round of returning users, in which each loads one page.
type visitors struct {
	browsers []*browser
	left     time.Time // when the last of them had its previous page
}

// invite creates the sessions of a round, and gives them a past as on a real site: all have been
// renewed before, and the last page of a fifth was a write.
func (s *site) invite(ctx context.Context, l load) (*visitors, error) {
	v := &visitors{}
	for i := range l.sessions {
		b := <-s.browsers
		s.browsers <- b
		v.browsers = append(v.browsers, b.newUser(i, l.hashed))
	}
	_, err := v.visit(ctx, manyUsers, func(b *browser) error {
		err := errors.Join(b.load(true), b.load(false))
		if b.pages%writeEvery == 0 {
			err = errors.Join(err, b.load(true))
		}
		return err
	})
	v.left = time.Now()
	return v, err
}

// visit calls a function for each browser, with so many at a time. It returns the latencies in milliseconds.
func (v *visitors) visit(ctx context.Context, users int, view func(*browser) error) ([]float64, error) {
	group, ctx := errgroup.WithContext(ctx)
	latencies := make([][]float64, users)
	var taken atomic.Int64
	for user := range users {
		group.Go(func() (err error) {
			for i := taken.Add(1) - 1; int(i) < len(v.browsers) && err == nil; i = taken.Add(1) - 1 {
				began := time.Now()
				err = errors.Join(view(v.browsers[i]), ctx.Err())
				latencies[user] = append(latencies[user], time.Since(began).Seconds()*1000)
			}
			return err
		})
	}
	err := group.Wait()
	return slices.Concat(latencies...), err
}
