package agents

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Group is processes that share a temporary directory, and are closed together.
type Group struct {
	Dir       string
	Processes []*Process // in the order of their start, also those that have exited
}

// NewGroup returns an empty group. The caller closes it.
func NewGroup() (*Group, error) {
	dir, err := os.MkdirTemp("", "rondel-")
	if err != nil {
		return nil, err
	}
	return &Group{Dir: dir}, nil
}

// Write writes a file into the group's directory, and returns its path.
func (g *Group) Write(name, text string) (string, error) {
	path := filepath.Join(g.Dir, name)
	return path, os.WriteFile(path, []byte(text), 0o600)
}

// Start starts a program in the group's directory, with a log of its own there.
func (g *Group) Start(p Program) (*Process, error) {
	p.Dir, p.Log = g.Dir, filepath.Join(g.Dir, fmt.Sprint(len(g.Processes), ".log"))
	run, err := p.Start()
	if err != nil {
		return nil, err
	}
	g.Processes = append(g.Processes, run)
	return run, nil
}

// Close ends all processes, the last one first, and removes the directory.
func (g *Group) Close() {
	for _, p := range slices.Backward(g.Processes) {
		p.Close()
	}
	_ = os.RemoveAll(g.Dir) // the system cleans up what remains of temporary files
}
