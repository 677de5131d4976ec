package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/cookiejar"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// A round of returning users has one page for each of so many sessions, after a pause.
const (
	returningSessions = 8000
	returningPause    = 31 * time.Second
)

// addReturning creates browsers that share the connections of the others.
func (s *site) addReturning() error {
	for i := range returningSessions {
		jar, err := cookiejar.New(nil)
		if err != nil {
			return err
		}
		b := <-s.browsers
		s.browsers <- b
		s.returning = append(s.returning, &browser{client: http.Client{Transport: b.client.Transport, Timeout: b.client.Timeout, Jar: jar}, url: b.url, pages: i})
	}
	return nil
}

// browseReturning is browse for one page of each returning browser.
func (s *site) browseReturning(ctx context.Context, users int) ([]float64, error) {
	if s.returning == nil {
		if err := s.addReturning(); err != nil {
			return nil, err
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	latencies := make([]float64, len(s.returning))
	var taken atomic.Int64
	for range users {
		group.Go(func() (err error) {
			for i := taken.Add(1) - 1; int(i) < len(latencies) && err == nil; i = taken.Add(1) - 1 {
				began := time.Now()
				err = errors.Join(s.returning[i].view(), ctx.Err())
				latencies[i] = time.Since(began).Seconds() * 1000
			}
			return err
		})
	}
	return latencies, group.Wait()
}
