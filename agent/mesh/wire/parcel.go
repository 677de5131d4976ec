package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"
)

// A parcel is its length (4 bytes) and its payload. The receiver responds with one byte when it has handled it.
const (
	maxParcel   = 1 << 30
	parcelPiece = 256 << 10        // has Options.WriteTimeout to leave
	parcelTime  = 30 * time.Second // for the receiver to handle a parcel, and for the next one to arrive
)

// ParcelHandler handles a parcel. The payload is its own.
type ParcelHandler func(from Hello, payload []byte)

// HandleParcels registers the handler of the parcel lane.
func (t *Transport) HandleParcels(h ParcelHandler) { t.parcelHandler = h }

// Carrier is a connection of the parcel lane.
type Carrier struct {
	conn    net.Conn
	timeout time.Duration
	stop    func() bool
}

// Carrier opens a connection of the parcel lane. It ends with ctx.
func (t *Transport) Carrier(ctx context.Context, to Peer) (*Carrier, error) {
	conn, _, err := t.dial(ctx, to.Addr, Parcel, want{id: to.ID, boot: to.Boot})
	if err != nil {
		return nil, err
	}
	return &Carrier{conn, t.opts.WriteTimeout, context.AfterFunc(ctx, func() { _ = conn.Close() })}, nil
}

// Carry sends a parcel, and waits until the receiver has handled it. After an error the carrier must be closed.
func (c *Carrier) Carry(payload []byte) error {
	if len(payload) > maxParcel {
		return ErrTooLarge
	}
	head := binary.BigEndian.AppendUint32(nil, uint32(len(payload)))
	for _, piece := range slices.AppendSeq([][]byte{head}, slices.Chunk(payload, parcelPiece)) {
		if err := c.conn.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
			return err
		}
		if _, err := c.conn.Write(piece); err != nil {
			return err
		}
	}
	if err := c.conn.SetReadDeadline(time.Now().Add(parcelTime)); err != nil {
		return err
	}
	_, err := io.ReadFull(c.conn, head[:1])
	return err
}

// Close closes the connection.
func (c *Carrier) Close() error {
	c.stop()
	return c.conn.Close()
}

// serveParcels serves a connection of the parcel lane until it ends.
func (t *Transport) serveParcels(conn net.Conn, from Hello) error {
	for t.parcelHandler != nil {
		payload, err := readParcel(patientReader{conn})
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		t.parcelHandler(from, payload)
		if _, err := conn.Write([]byte{0}); err != nil {
			return err
		}
	}
	return nil
}

// patientReader fails when nothing has arrived for parcelTime.
type patientReader struct{ net.Conn }

func (r patientReader) Read(b []byte) (int, error) {
	if err := r.SetReadDeadline(time.Now().Add(parcelTime)); err != nil {
		return 0, err
	}
	return r.Conn.Read(b)
}

// readParcel reads one parcel. Beyond 8 MiB its buffer grows as bytes arrive, never because a length was announced.
func readParcel(r io.Reader) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > maxParcel {
		return nil, fmt.Errorf("a parcel of %d bytes: %w", n, errBadFrame)
	}
	var payload []byte
	for have := 0; have < int(n); have = len(payload) {
		payload = append(payload, make([]byte, min(int(n)-have, max(8<<20, 15*min(have, 64<<20))))...)
		if _, err := io.ReadFull(r, payload[have:]); err != nil {
			return nil, err
		}
	}
	return payload, nil
}
