//go:build !linux

package endpoint

import "context"

// Knock reports whether something listens at an address. On this system it has to connect.
func (d Dialer) Knock(ctx context.Context, addr string) error {
	nc, err := d.Dial(ctx, addr)
	if err != nil {
		return err
	}
	return nc.Close()
}
