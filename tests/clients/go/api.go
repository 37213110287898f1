package main

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/vault/api"
)

// A token lasts as long as its pod, and always reports this lease.
const leaseSeconds = 86400

func login(c *Checks, s Service) error {
	client, secret, err := s.client("friend")
	if err != nil {
		return err
	}
	c.that("a login gives a renewable lease of a day", secret.Auth.LeaseDuration == leaseSeconds && secret.Auth.Renewable, secret.Auth)
	about, err := client.Auth().Token().LookupSelf()
	if err != nil {
		return err
	}
	ttl, isNumber := about.Data["ttl"].(json.Number) // External Secrets wants just this
	seconds, err := ttl.Int64()
	c.that("a token's time is a whole number", isNumber && err == nil && seconds == leaseSeconds, about.Data)
	c.that("its type is service", about.Data["type"] == "service", about.Data)

	// Vault Agent renews each token at once, and again before it expires.
	watcher, err := client.NewLifetimeWatcher(&api.LifetimeWatcherInput{Secret: secret})
	if err != nil {
		return err
	}
	go watcher.Start()
	defer watcher.Stop()
	select {
	case renewal := <-watcher.RenewCh():
		c.that("it is renewed, and stays the same", renewal.Secret.Auth.ClientToken == secret.Auth.ClientToken, renewal.Secret.Auth)
	case err := <-watcher.DoneCh():
		c.that("it is renewed, and stays the same", false, err)
	case <-time.After(20 * time.Second):
		c.that("it is renewed, and stays the same", false, "nothing in 20 s")
	}
	if err := client.Auth().Token().RevokeSelf(""); err != nil {
		return err
	}
	_, err = client.Auth().Token().LookupSelf()
	c.that("once revoked it is refused", status(err) == http.StatusForbidden, err)
	return nil
}

// status returns an error's HTTP status, or 0.
func status(err error) int {
	var answer *api.ResponseError
	if errors.As(err, &answer) {
		return answer.StatusCode
	}
	return 0
}

func transit(c *Checks, s Service) error {
	client, _, err := s.client("friend")
	if err != nil {
		return err
	}
	text := base64.StdEncoding.EncodeToString([]byte("un texte"))
	sealed, err := client.Logical().Write("transit/encrypt/"+s.cipher, map[string]any{"plaintext": text})
	if err != nil {
		return err
	}
	ciphertext, _ := sealed.Data["ciphertext"].(string)
	c.that("encrypting gives a ciphertext", strings.HasPrefix(ciphertext, "vault:v"), sealed.Data)
	opened, err := client.Logical().Write("transit/decrypt/"+s.cipher, map[string]any{"ciphertext": ciphertext})
	if err != nil {
		return err
	}
	c.that("decrypting gives the text back", opened.Data["plaintext"] == text, opened.Data)
	listed, err := client.Logical().List("transit/keys")
	if err != nil {
		return err
	}
	names, _ := listed.Data["keys"].([]any)
	c.that("keys are listed", slices.Contains(names, any(s.cipher)) && slices.Contains(names, any(s.signer)), names)
	return nil
}

func refusals(c *Checks, s Service) error {
	friend, _, err := s.client("friend")
	if err != nil {
		return err
	}
	none, err := friend.Logical().Read("transit/keys/no-such-key")
	c.that("a key that is not there is no error, and nothing", none == nil && err == nil, none, err)

	stranger, _, err := s.client("stranger")
	if err != nil {
		return err
	}
	start := time.Now()
	_, err = stranger.Logical().Write("transit/encrypt/"+s.cipher, map[string]any{"plaintext": ""})
	c.that("an account that the key does not allow is refused", status(err) == http.StatusForbidden && strings.Contains(err.Error(), "permission denied"), err)
	c.that("and the client does not try again", time.Since(start) < time.Second, time.Since(start))
	_, err = friend.Logical().Write("transit/decrypt/"+s.cipher, map[string]any{"ciphertext": "vault:v1:AAAA"})
	c.that("a wrong ciphertext is a 400", status(err) == http.StatusBadRequest, err)

	friend.SetWrappingLookupFunc(func(string, string) string { return "60s" })
	wrapped, err := friend.Logical().Write("transit/encrypt/"+s.cipher, map[string]any{"plaintext": ""})
	c.that("an answer that was to be wrapped is refused", err != nil && wrapped == nil, wrapped)
	return nil
}

func system(c *Checks, s Service) error {
	client, err := api.NewClient(nil)
	if err != nil {
		return err
	}
	health, err := client.Sys().Health()
	if err != nil {
		return err
	}
	c.that("the service is initialized, not sealed, no standby", health.Initialized && !health.Sealed && !health.Standby, health)
	seal, err := client.Sys().SealStatus()
	if err != nil {
		return err
	}
	c.that("the seal's status says so too", seal.Initialized && !seal.Sealed, seal)
	leader, err := client.Sys().Leader()
	c.that("there is no other to lead", err == nil && !leader.HAEnabled, leader, err)
	return nil
}
