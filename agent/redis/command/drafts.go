package command

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// Drafts collects the changes of commands to the keys of a space, which stays as it is. With these changes it is a
// keyvalue.Space itself.
type Drafts struct {
	base    keyvalue.Space
	byName  map[string]*Draft
	inOrder []string
	copied  int // see maxCopied
}

// NewDrafts returns drafts without changes.
func NewDrafts(base keyvalue.Space) *Drafts {
	k := &Drafts{base: base, byName: map[string]*Draft{}}
	if outer, ok := base.(*Drafts); ok {
		k.copied = outer.copied
	}
	return k
}

// UseOneSlot ends the errors for keys of several slots.
const UseOneSlot = "Give the keys one {hash tag}, or add their database to redis.unsharded"

// Errors that stop a script.
var (
	ErrOtherSlot     = errors.New("CROSSSLOT a script over keys of several slots is not supported; nothing was written. " + UseOneSlot)
	ErrSharded       = errors.New("CROSSSLOT SCAN and KEYS in a script are not supported in a sharded database; nothing was written. Add it to redis.unsharded")
	ErrExternalStore = errors.New("CROSSSLOT scripts that touch several keys are not supported with session.backend = file or sql, " +
		"which cannot commit several keys at once; nothing was written")
	ErrLongKey     = fmt.Errorf("ERR keys longer than %d bytes are not supported", keyvalue.MaxName)
	ErrTooManyKeys = fmt.Errorf("ERR a script over more than %d keys is not supported; nothing was written", keyvalue.MaxKeys)
)

// Draft returns the draft of a key.
func (k *Drafts) Draft(name []byte) (*Draft, error) {
	if d := k.byName[string(name)]; d != nil {
		return d, nil
	}
	if len(name) > keyvalue.MaxName {
		return nil, ErrLongKey
	}
	text := string(name)
	switch key, err := k.base.Open(text); {
	case errors.Is(err, keyvalue.ErrOtherSlot):
		return nil, ErrOtherSlot
	case errors.Is(err, keyvalue.ErrOneKey):
		return nil, ErrExternalStore
	case errors.Is(err, keyvalue.ErrTooManyKeys):
		return nil, ErrTooManyKeys
	case err != nil:
		return nil, err
	default:
		k.byName[text], k.inOrder = &Draft{Key: key, base: key, copied: &k.copied}, append(k.inOrder, text)
		return k.byName[text], nil
	}
}

// Len returns the number of keys that were opened.
func (k *Drafts) Len() int { return len(k.inOrder) }

// Open implements keyvalue.Space.
func (k *Drafts) Open(name string) (Key, error) {
	d, err := k.Draft([]byte(name))
	if err != nil {
		return Key{}, err
	}
	return d.Key, nil
}

// Scan implements keyvalue.Space. The keys that the drafts have created come last.
func (k *Drafts) Scan(cursor uint64) (names []string, next uint64, err error) {
	if names, next, err = k.base.Scan(cursor); errors.Is(err, keyvalue.ErrSharded) {
		return nil, 0, ErrSharded
	} else if errors.Is(err, keyvalue.ErrOneKey) {
		return nil, 0, ErrExternalStore
	}
	names = slices.DeleteFunc(names, func(name string) bool { return k.byName[name] != nil && k.byName[name].Type == None })
	if next == 0 {
		for _, name := range k.inOrder {
			if d := k.byName[name]; d.base.Type == None && d.Type != None {
				names = append(names, name)
			}
		}
	}
	return names, next, err
}

// Changes returns the change of each key that has one.
func (k *Drafts) Changes() (all []keyvalue.KeyChange) {
	for _, name := range k.inOrder {
		if ch := k.byName[name].Change(); ch.Delete || ch.Put || ch.Expire || ch.Rewrites || len(ch.Set)+len(ch.Remove) > 0 {
			all = append(all, keyvalue.KeyChange{Name: name, Change: ch})
		}
	}
	return all
}

// Adopt takes the changes of drafts whose space these are.
func (k *Drafts) Adopt(inner *Drafts) {
	k.copied = inner.copied
	for _, ch := range inner.Changes() {
		k.byName[ch.Name].Apply(ch.Change)
	}
}
