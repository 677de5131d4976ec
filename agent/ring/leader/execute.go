package leader

import (
	"context"
	"errors"
)

var (
	// ErrBusy means that the queue is full; nothing was done.
	ErrBusy = errors.New("the leader is overloaded")
	// ErrTermOver means that leadership was lost before it was certain whether a
	// command is in the table.
	ErrTermOver = errors.New("leadership was lost meanwhile; it may be done or not")
)

// Execute returns when an operator's command is committed or refused. Sessions may move
// later than that, as the table then shows.
func (l *Leader) Execute(ctx context.Context, command Command) (Answer, error) {
	op, answer, err := l.enqueue(command)
	if err != nil {
		return Answer{}, err
	}
	select {
	case a, ok := <-answer:
		if !ok {
			return Answer{}, ErrTermOver
		}
		return a, a.Err
	case <-ctx.Done():
		l.mu.Lock()
		delete(l.answers, op)
		l.mu.Unlock()
		return Answer{}, ctx.Err()
	}
}

func (l *Leader) enqueue(command Command) (op uint64, answer chan Answer, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inbox == nil {
		return 0, nil, ErrNotLeader
	}
	l.op++
	select {
	case l.inbox <- CommandReceived{command, l.op}:
	default:
		return 0, nil, ErrBusy
	}
	if l.answers == nil {
		l.answers = make(map[uint64]chan Answer)
	}
	answer = make(chan Answer, 1)
	l.answers[l.op] = answer
	return l.op, answer, nil
}

// answer ends the Execute of a command, if that still waits.
func (l *Leader) answer(a Answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.answers[a.Op]; c != nil {
		c <- a
		delete(l.answers, a.Op)
	}
}
