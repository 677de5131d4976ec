package session

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/session/rediscopy"
)

// How a file of sessions shows a key.
const (
	keyMaxAge = 10 * 365 * 24 * time.Hour
	// longestTTL is that of a key that expires last. One nanosecond more marks a key that does not expire.
	longestTTL = keyMaxAge - time.Hour
	// firstPosition names the first element of a list.
	firstPosition = 1 << 31
)

// maxElement is the size of the largest command. No client could write a larger element back.
const maxElement = 7<<20 + 64<<10

// createKey writes a large collection as the import of a file does. The Redis port has no way to do
// that in one step: its transactions and RENAME are too small.
func (m *redisMove) createKey(ctx context.Context, client *api.Client, key rediscopy.Collection) (bool, error) {
	if slices.ContainsFunc(key.Values, func(value []byte) bool { return len(value) > maxElement }) {
		return false, errors.ErrUnsupported
	}
	session, err := exportedKey(key, time.Now())
	if err != nil {
		return false, err
	}
	var retry retrier
	retry.connected.Store(true)
	options := []api.Option{api.WithIdempotencyKey(rand.Text())}
	if key.IsUpdate {
		options = append(options, api.WithIfMatch("*"))
	}
	err = retry.send(ctx, len(session), func() error {
		_, err := client.Sessions().Import(ctx, session, options...)
		return err
	})
	switch {
	case err == nil:
		return true, nil
	case api.HasCode(err, api.CodeSessionExists), api.HasCode(err, api.CodeUnknownSession), api.HasCode(err, api.CodeVersionMismatch):
		return false, nil
	case api.HasCode(err, api.CodeSessionEnded): // it has just expired, or the store remembers a deletion
		return false, errors.ErrUnsupported
	case api.HasStatus(err, http.StatusForbidden):
		m.warnOfRole.Do(func() {
			_, _ = fmt.Fprintln(m.Err, "\nWarning: without the role operator, a collection is left out if it exceeds a transaction.")
		})
		return false, errors.ErrUnsupported
	case concernsOneLine(err):
		return false, redis.Error("ERR " + err.Error())
	}
	return false, err
}

// exportedKey returns a collection as a line of a file of sessions.
func exportedKey(key rediscopy.Collection, now time.Time) ([]byte, error) {
	ttl := longestTTL + time.Nanosecond
	if !key.Deadline.IsZero() {
		ttl = min(max(key.Deadline.Sub(now).Truncate(time.Millisecond), time.Millisecond), longestTTL)
	}
	fields, err := fieldsOf(key)
	if err != nil {
		return nil, err
	}
	return json.Marshal(api.Session{
		ID: fmt.Sprintf("key:%d%%:%s", key.Database, url.PathEscape(key.Name)), Version: 1, Group: key.Type,
		Created: now, Expires: now.Add(ttl), TTL: api.Duration(ttl), MaxAge: api.Duration(keyMaxAge),
		Attributes: map[string]json.RawMessage{}, Encoded: fields,
	})
}

func fieldsOf(key rediscopy.Collection) (fields []api.EncodedAttribute, _ error) {
	for values := key.Values; len(values) > 0; values = values[1:] {
		field := api.EncodedAttribute{Name: values[0], Value: []byte{}}
		switch key.Type {
		case "list":
			field.Name, field.Value = fmt.Appendf(nil, "%08x", firstPosition+int64(len(fields))), values[0]
		case "hash":
			field.Value, values = values[1], values[1:]
		case "zset":
			score, err := strconv.ParseFloat(string(values[0]), 64)
			if err != nil {
				return nil, redis.Error("ERR a score is not a number")
			}
			if score == 0 {
				score = 0 // the store has no -0
			}
			field.Name, field.Value, values = values[1], strconv.AppendFloat(nil, score, 'g', -1, 64), values[1:]
		}
		fields = append(fields, field)
	}
	return fields, nil
}
