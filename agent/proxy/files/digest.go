package files

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/gzip"
	"golang.org/x/sync/singleflight"
)

const (
	// maxHashed is the size up to which a file's ETag comes from its content. For a larger one, the
	// first request would wait too long.
	maxHashed  = 8 << 20
	maxDigests = 1 << 15 // that are remembered
)

// hasRealTime reports whether the time of modification says anything about the content. Reproducible
// builds give all files one time: Nix one in 1970, buildpacks in 1980, npm in 1985.
func (i Info) hasRealTime() bool { return time.Unix(0, i.Modified).Year() >= 1990 }

// digests remembers the hashes of files by their versions.
type digests struct {
	hashing singleflight.Group // after a deployment, many clients ask for a new file at once

	mu    sync.Mutex // guards known
	known map[digestKey]uint64
}

type digestKey struct {
	version version
	decoded bool // the hash is that of what a compressed copy stands for
}

func (d *digests) get(k digestKey) (digest uint64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	digest, ok = d.known[k]
	return digest, ok
}

func (d *digests) put(k digestKey, digest uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.known == nil {
		d.known = map[digestKey]uint64{}
	}
	for other := range d.known { // any one
		if len(d.known) < maxDigests {
			break
		}
		delete(d.known, other)
	}
	d.known[k] = digest
}

// ofLarge returns the Digest of a file that is not read as a whole. lasting says that v describes it.
func (d *digests) ofLarge(file io.ReaderAt, info Info, v version, lasting bool) (uint64, error) {
	if info.Size > maxHashed && info.hasRealTime() {
		return 0, nil
	}
	return d.of(digestKey{version: v}, lasting, func() (uint64, error) { return hash(io.NewSectionReader(file, 0, info.Size)) })
}

// of computes a hash. That of a lasting version is remembered, and computed once for all who ask meanwhile.
func (d *digests) of(k digestKey, lasting bool, compute func() (uint64, error)) (uint64, error) {
	if !lasting {
		return compute()
	}
	if digest, ok := d.get(k); ok {
		return digest, nil
	}
	result, err, _ := d.hashing.Do(fmt.Sprint(k), func() (any, error) {
		digest, err := compute()
		if err == nil {
			d.put(k, digest)
		}
		return digest, err
	})
	digest, _ := result.(uint64)
	return digest, err
}

// isCopyOf reports whether a compressed file of the version v has the content of the original. For a large
// one it goes by their times.
func (d *digests) isCopyOf(compressed *File, v version, original Info) bool {
	if original.Digest == 0 || original.Size > maxHashed {
		return compressed.Modified >= original.Modified
	}
	compute := func() (uint64, error) {
		digest, _ := hashDecoded(compressed) // a corrupt copy equals nothing, and that is worth remembering
		return digest, nil
	}
	digest, _ := d.of(digestKey{v, true}, compressed.lasting, compute)
	return digest == original.Digest
}

func hashDecoded(f *File) (_ uint64, err error) {
	var from io.Reader = io.NewSectionReader(f.reader(), 0, f.Size)
	if f.Coding == "br" {
		from = brotli.NewReader(from)
	} else if from, err = gzip.NewReader(from); err != nil {
		return 0, err
	}
	return hash(io.LimitReader(from, maxHashed+1))
}

func hash(from io.Reader) (uint64, error) {
	h := xxhash.New()
	if _, err := io.Copy(h, from); err != nil {
		return 0, err
	}
	return h.Sum64(), nil
}
