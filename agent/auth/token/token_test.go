package token_test

import (
	"errors"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
)

func verify(text string, secrets ...secret.Secret) (token.Token, error) {
	l, err := token.NewGate(secret.NewKeyring(secrets...), func(token.ID) bool { return false }).Verify(text)
	return l.Token, err
}

func TestVerify_acceptsEverySecretOfTheKeyring(t *testing.T) {
	t.Parallel()
	now := time.Now()
	first, second, stranger := secret.New(), secret.New(), secret.New()
	made := token.New(token.Service, now.Add(time.Hour))
	for _, s := range []secret.Secret{first, second} {
		got, err := verify(made.Sign(s), first, second)
		if err != nil || got != made {
			t.Errorf("%+v became %+v, %v", made, got, err)
		}
	}
	if _, err := verify(made.Sign(stranger), first, second); !errors.Is(err, token.ErrInvalid) {
		t.Errorf("a token of another cluster: %v", err)
	}
	if _, err := verify(token.New(token.Service, now).Sign(first), first); !errors.Is(err, token.ErrExpired) {
		t.Errorf("a token after its time: %v", err)
	}
}

func TestVerify_refusesEveryChange(t *testing.T) {
	t.Parallel()
	now, s := time.Now(), secret.New()
	text := token.New(token.Read, now.Add(time.Hour)).Sign(s)
	for i := range text {
		b := []byte(text)
		if b[i] = 'A'; text[i] == 'A' {
			b[i] = 'B'
		}
		if _, err := verify(string(b), s); err == nil {
			t.Errorf("accepted with another character at %d", i)
		}
	}
}

func TestParseRole(t *testing.T) {
	t.Parallel()
	for _, r := range []token.Role{token.Read, token.Service, token.Operator} {
		if got, err := token.ParseRole(r.String()); err != nil || got != r {
			t.Errorf("%s: %s, %v", r, got, err)
		}
	}
	for _, name := range []string{"", "anyone", "status", "operators", "unknown"} {
		if _, err := token.ParseRole(name); err == nil {
			t.Errorf("%q was accepted", name)
		}
	}
}

func FuzzVerify(f *testing.F) {
	s, now := secret.New(), time.Now()
	made := token.New(token.Operator, now.AddDate(1, 0, 0))
	good := made.Sign(s)
	f.Add(good)
	f.Add("")
	f.Add(good[:len(good)-1])
	f.Add(good + "=")
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := verify(text, s); err == nil && (text != good || got != made) {
			t.Fatalf("%q was accepted as %+v", text, got)
		}
	})
}
