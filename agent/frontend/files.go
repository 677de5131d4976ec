package frontend

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/proxy/files"
)

const (
	fileTimeout = 5 * time.Second // for one part of a file
	// maxFileCalls bounds the calls to one member, which share a connection with those that
	// keep the cluster together.
	maxFileCalls = 8

	codeNoFile      = "no_file"
	codeNoDirectory = "no_directory"
)

// filePeers implements resolve.Peers by rpc.ReadFile. Its question is a files.Query in JSON. Its
// reply is a files.Part in one line of JSON, followed by the data.
type filePeers struct {
	f     *Frontend
	calls sync.Map // member.ID: *semaphore.Weighted
}

func (p *filePeers) IsSelf(m member.ID) bool { return m == p.f.self }

func (p *filePeers) ReadFile(m member.ID, q files.Query) (part files.Part, err error) {
	reply, err := p.call(m, q)
	var coded *wire.CodedError
	switch {
	case errors.As(err, &coded) && coded.Code == codeNoFile:
		return part, files.ErrMissing
	case coded != nil && coded.Code == codeNoDirectory:
		return part, errors.ErrUnsupported
	case err != nil:
		return part, fmt.Errorf("ask member %s: %w", m, err)
	}
	line, data, _ := bytes.Cut(reply, []byte("\n"))
	part.Data = data
	err = json.Unmarshal(line, &part)
	return part, err
}

func (p *filePeers) call(m member.ID, q files.Query) ([]byte, error) {
	peer, ok := p.f.members.Peer(m)
	if !ok {
		return nil, wire.ErrUnreachable
	}
	ctx, cancel := context.WithTimeout(context.Background(), fileTimeout)
	defer cancel()
	calls := p.callsTo(m)
	if err := calls.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer calls.Release(1)
	question, _ := json.Marshal(q) // never fails
	return p.f.transport.Call(ctx, peer.Addr, rpc.ReadFile, question)
}

// callsTo returns the semaphore of a member. The first call to a member drops those of members that have gone.
func (p *filePeers) callsTo(m member.ID) *semaphore.Weighted {
	stored, known := p.calls.LoadOrStore(m, semaphore.NewWeighted(maxFileCalls))
	if !known {
		for other := range p.calls.Range {
			if _, ok := p.f.members.Peer(other.(member.ID)); !ok {
				p.calls.Delete(other)
			}
		}
	}
	return stored.(*semaphore.Weighted)
}

// handleFiles answers the other agents' rpc.ReadFile.
func (f *Frontend) handleFiles() {
	// Callers give up on a disk that hangs, but its reads stay, and must not use up all calls.
	reads := semaphore.NewWeighted(8 * maxFileCalls)
	f.transport.HandleCall(rpc.ReadFile, func(ctx context.Context, _ wire.Hello, question []byte) ([]byte, error) {
		var q files.Query
		if err := json.Unmarshal(question, &q); err != nil {
			return nil, err
		}
		if err := reads.Acquire(ctx, 1); err != nil {
			return nil, err
		}
		defer reads.Release(1)
		part, err := f.proxy.ReadFile(q)
		switch {
		case errors.Is(err, errors.ErrUnsupported):
			return nil, &wire.CodedError{Code: codeNoDirectory, Message: "the route has no such directory here"}
		case errors.Is(err, files.ErrMissing), errors.Is(err, files.ErrDirectory), errors.Is(err, files.ErrLink):
			return nil, &wire.CodedError{Code: codeNoFile, Message: err.Error()}
		case err != nil:
			return nil, err
		}
		line, err := json.Marshal(part)
		return append(append(line, '\n'), part.Data...), err
	})
}
