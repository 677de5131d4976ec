package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
)

const notify = "notify-keyspace-events"

// Settings are those of one agent. They may be used from any goroutine.
type Settings struct {
	hub   *pubsub.Hub
	fixed func() map[string]string

	mu sync.Mutex // guards layout
	// layout has the sizes at which Redis changes how it keeps a value in memory. No data depends on them.
	layout map[string]string
}

// New returns the settings of an agent. fixed returns a new map of those that its configuration decides.
func New(hub *pubsub.Hub, fixed func() map[string]string) *Settings {
	layout := map[string]string{"set-max-intset-entries": "512", "list-compress-depth": "0"}
	for name, value := range map[string]string{
		"hash-max-%s-entries": "512", "hash-max-%s-value": "64", "zset-max-%s-entries": "128", "zset-max-%s-value": "64", "list-max-%s-size": "-2",
	} {
		layout[fmt.Sprintf(name, "listpack")], layout[fmt.Sprintf(name, "ziplist")] = value, value
	}
	return &Settings{hub: hub, fixed: fixed, layout: layout}
}

// Get returns the settings whose names match one of the patterns.
func (s *Settings) Get(patterns [][]byte) map[string]string {
	all := s.fixed()
	all[notify] = s.hub.Classes()
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(all, s.layout)
	maps.DeleteFunc(all, func(name, _ string) bool {
		return !slices.ContainsFunc(patterns, func(p []byte) bool { return glob.Match(strings.ToLower(string(p)), name) })
	})
	return all
}

// Set takes pairs of names and values, and changes all or none.
func (s *Settings) Set(pairs [][]byte) error {
	fixed, changes := s.fixed(), map[string]string{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for pair := range slices.Chunk(pairs, 2) {
		name, value := strings.ToLower(string(pair[0])), string(pair[1])
		if err := s.check(fixed, name, value); err != nil {
			return fmt.Errorf("CONFIG SET failed (possibly related to argument '%.128s') - %w", name, err)
		}
		changes[name] = value
	}
	for name, value := range changes {
		if name == notify {
			s.hub.SetClasses(value)
		} else if s.layout[name] != "" {
			s.layout[name] = value
		}
	}
	return nil
}

func (s *Settings) check(fixed map[string]string, name, value string) error {
	switch present, isFixed := fixed[name]; {
	case name == notify:
		if strings.Trim(value, pubsub.EventClasses) != "" {
			return errors.New("only the classes K, E, g (del) and x (expired) are supported")
		}
	case s.layout[name] != "":
		if _, err := strconv.Atoi(value); err != nil {
			return errors.New("argument couldn't be parsed into an integer")
		}
	case !isFixed:
		return errors.New("this setting is not supported")
	case !strings.EqualFold(value, present):
		if option := options[name]; option != "" {
			return fmt.Errorf("it is '%s', and only %s in the agent's configuration changes it", present, option)
		}
		return fmt.Errorf("values other than '%s' are not supported", present)
	}
	return nil
}

// options are those of the agent that correspond to settings of Redis.
var options = map[string]string{
	"appendonly": "session.durability", "maxmemory": "session.max_memory", "maxmemory-policy": "session.eviction",
}
