package session

// Pieces encodes a large record a little at a time. Together the pieces are what Entry.AppendAsUpdate would have
// written when they were begun, however the entry has changed since.
type Pieces struct {
	rest  []byte  // of the record's beginning, or of a value
	attrs []*Attr // that follow
	end   []byte
	buf   []byte
}

// AsPieces begins to encode an update with the entry's full record.
func (e *Entry) AsPieces(t Times, now int64) *Pieces {
	rec := e.Record()
	return &Pieces{rest: appendRecordHead(appendUpdateHead(nil, true, t), rec), attrs: rec.Attrs.List(), end: appendOps(nil, rec.Ops, now)}
}

// Next returns the next piece, of about size bytes. It is valid until the next call.
func (p *Pieces) Next(size int) (piece []byte, more bool) {
	for p.buf = p.buf[:0]; len(p.buf) < size; {
		switch n := min(len(p.rest), size-len(p.buf)); {
		case n > 0:
			p.buf, p.rest = append(p.buf, p.rest[:n]...), p.rest[n:]
		case len(p.attrs) > 0:
			p.buf, p.rest, p.attrs = appendAttrHead(p.buf, p.attrs[0]), p.attrs[0].Value, p.attrs[1:]
		default:
			return append(p.buf, p.end...), false
		}
	}
	return p.buf, true
}
