package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/api"
)

// The history has a file of its own, which earlier releases ignore.
const (
	historyName   = "deployments.json"
	historyFormat = 1
	maxHistory    = 200 // deployments of all instances together
)

// past is one deployment.
type past struct {
	ID string
	api.PastDeployment
	Before, After place
}

type historyFile struct {
	Format      int
	Deployments []past
}

// Deployments returns the last deployments of an instance, the oldest first.
func (l *Local) Deployments(id string) []api.PastDeployment {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := []api.PastDeployment{}
	for _, p := range l.history {
		if p.ID == id {
			list = append(list, p.PastDeployment)
		}
	}
	return list
}

// lastLocked returns the index of an instance's last deployment, or -1.
func (l *Local) lastLocked(id string) int {
	for i, p := range slices.Backward(l.history) {
		if p.ID == id {
			return i
		}
	}
	return -1
}

// previous returns where an instance was before its last deployment.
func (l *Local) previous(now api.ServiceRegistration) (place, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	why := "it was never deployed"
	switch i := l.lastLocked(now.ID); {
	case i < 0 && l.historyErr != nil:
		why = l.historyErr.Error()
	case i < 0:
	case l.history[i].RolledBack:
		why = "its last deployment was rolled back already"
	case l.history[i].After != placeOf(now):
		why = "it has got another address since its last deployment"
	default:
		return l.history[i].Before, nil
	}
	return place{}, fault.New(fault.ErrConflict, fmt.Errorf("%s cannot be rolled back: %s", now.ID, why))
}

// Remember adds a switch to the history. A rollback marks the deployment that it has undone.
func (l *Local) Remember(now, next api.ServiceRegistration, d api.PastDeployment) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	if i := l.lastLocked(now.ID); d.RolledBack && i >= 0 {
		l.history[i].RolledBack = true
	} else {
		d.Time = time.Now().UTC().Truncate(time.Millisecond)
		l.history = append(l.history[max(0, len(l.history)-maxHistory+1):], past{now.ID, d, placeOf(now), placeOf(next)})
	}
	text, err := json.MarshalIndent(historyFile{historyFormat, l.history}, "", "  ")
	l.mu.Unlock()
	if err = cmp.Or(err, l.historyErr); err != nil || l.opts.Dir == "" {
		return err
	}
	return wholefile.Write(filepath.Join(l.opts.Dir, historyName), append(text, '\n'))
}

func readHistory(dir string) ([]past, error) {
	if dir == "" {
		return nil, nil
	}
	path := filepath.Join(dir, historyName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var file historyFile
	if err = cmp.Or(err, json.Unmarshal(text, &file)); err == nil && file.Format != historyFormat {
		err = fmt.Errorf("format %d, this version supports %d", file.Format, historyFormat)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w; move it away and restart the agent", path, err)
	}
	return file.Deployments, nil
}
