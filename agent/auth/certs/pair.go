package certs

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/api/pemfile"
)

// Pair names the PEM files of a certificate with its chain, and of its key.
type Pair struct {
	Cert string
	Key  string // empty: the key is in Cert
}

// entry is a certificate with its names.
type entry struct {
	cert   *tls.Certificate
	names  []string // lower case
	source string   // its file, or the part of the agent that has obtained it
}

func newEntry(cert *tls.Certificate, source string) *entry {
	e := &entry{cert: cert, source: source}
	for _, name := range cert.Leaf.DNSNames {
		e.names = append(e.names, strings.ToLower(name))
	}
	return e
}

// loadedPair is a pair of files with the last valid certificate in them.
type loadedPair struct {
	Pair
	*entry
	stamp   [2]stamp  // of the files before the last read
	problem error     // why the present files are not used
	logged  bool      // the problem was logged
	warned  time.Time // when the log last warned that the certificate expires
}

// stamp shows whether a file has changed, without reading it.
type stamp struct {
	info os.FileInfo
}

func (s stamp) same(t stamp) bool {
	return s.info != nil && t.info != nil && os.SameFile(s.info, t.info) &&
		s.info.Size() == t.info.Size() && s.info.ModTime().Equal(t.info.ModTime())
}

// read reads the files and reports whether they contain another certificate; problem has
// the error. Without force it reads only changed files.
func (l *loadedPair) read(force bool) (changed bool) {
	var now [2]stamp
	for i, name := range []string{l.Cert, cmp.Or(l.Key, l.Cert)} {
		info, err := os.Stat(name)
		if err != nil {
			l.stamp, l.problem = [2]stamp{}, fmt.Errorf("read the certificate's files: %w", err)
			return false
		}
		now[i] = stamp{info}
	}
	if !force && now[0].same(l.stamp[0]) && now[1].same(l.stamp[1]) {
		return false
	}
	// The stamps were taken before the files are read, so a later change is noticed. A pair
	// that is not valid is read only once.
	l.stamp = now
	pair, err := pemfile.KeyPair(l.Cert, l.Key)
	if err != nil {
		l.problem = fmt.Errorf("the certificate %s with the key %s is invalid: %w", l.Cert, cmp.Or(l.Key, l.Cert), err)
		return false
	}
	same := l.entry != nil && slices.EqualFunc(l.cert.Certificate, pair.Certificate, slices.Equal)
	l.entry, l.problem = newEntry(&pair, l.Cert), nil
	return !same
}
