// Drives a running key service as Go programs do: with Vault's own package, on which SOPS, Flux, External Secrets and the command lines
// stand (api.go), with the provider by which cosign signs (cosign.go), and with Vault's auto-unseal (unseal.go). Building it takes
// minutes, so that it runs when named only: hack/test clients/go.
//
// Its arguments and its last line are those of ../run.py. REMPART_KEYS_BIN is the path of rempart-keys.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/hashicorp/vault/api"
)

// Service is a running key service; see ../checks.py.
type Service struct{ address, ca, tokens, cipher, signer string }

func (s Service) jwt(who string) (string, error) {
	out, err := exec.Command("sh", "-c", s.tokens+" "+who).Output()
	return strings.TrimSpace(string(out)), err
}

// client returns a logged-in client.
func (s Service) client(who string) (*api.Client, *api.Secret, error) {
	jwt, err := s.jwt(who)
	if err != nil {
		return nil, nil, fmt.Errorf("the command for tokens: %w", err)
	}
	client, err := api.NewClient(nil) // by VAULT_ADDR and VAULT_CACERT
	if err != nil {
		return nil, nil, err
	}
	client.ClearToken()
	secret, err := client.Logical().Write("auth/kubernetes/login", map[string]any{"role": "web", "jwt": jwt})
	if err != nil {
		return nil, nil, err
	}
	client.SetToken(secret.Auth.ClientToken)
	return client, secret, nil
}

// Checks counts checks, and prints a line for each.
type Checks struct {
	passed, failed int
	part           string
}

func (c *Checks) that(name string, holds bool, seen ...any) {
	if holds {
		c.passed++
		fmt.Printf("ok    %s: %s\n", c.part, name)
	} else {
		c.failed++
		fmt.Printf("FAIL  %s: %s: %+v\n", c.part, name, seen)
	}
}

func main() {
	var service Service
	flag.StringVar(&service.address, "address", "", "https://127.0.0.1:8200")
	flag.StringVar(&service.ca, "ca", "", "PEM file")
	flag.StringVar(&service.tokens, "tokens", "", "command that prints a service account token of friend or stranger")
	flag.StringVar(&service.cipher, "cipher", "payments", "an aes256-gcm key")
	flag.StringVar(&service.signer, "signer", "receipts", "an ecdsa-p256 key")
	flag.Parse()
	for name, value := range map[string]string{"VAULT_ADDR": service.address, "VAULT_CACERT": service.ca, "VAULT_TOKEN": "", "VAULT_NAMESPACE": ""} {
		_ = os.Setenv(name, value) // users configure these packages this way
	}
	checks := &Checks{}
	for _, one := range []struct {
		name string
		test func(*Checks, Service) error
	}{{"api login", login}, {"api transit", transit}, {"api refusals", refusals}, {"api system", system}, {"cosign", cosign},
		{"auto-unseal", autoUnseal}} {
		checks.part = one.name
		err := one.test(checks, service)
		checks.that("runs to its end", err == nil, err)
	}
	fmt.Printf("clients: %d checks passed, %d failed\n", checks.passed, checks.failed)
	if checks.failed > 0 {
		os.Exit(1)
	}
}
