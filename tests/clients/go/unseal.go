package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	wrapping "github.com/hashicorp/go-kms-wrapping/v2"
	seal "github.com/hashicorp/go-kms-wrapping/wrappers/transit/v2"
	"github.com/hashicorp/vault/api"
)

// loginByCommand gets a token as an init container does.
func (s Service) loginByCommand(who string) (string, error) {
	jwt, err := s.jwt(who)
	if err != nil {
		return "", fmt.Errorf("the command for tokens: %w", err)
	}
	folder, err := os.MkdirTemp("", "rempart-login.")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(folder)
	jwtFile, tokenFile := filepath.Join(folder, "jwt"), filepath.Join(folder, "token")
	if err := os.WriteFile(jwtFile, []byte(jwt), 0o600); err != nil {
		return "", err
	}
	command := exec.Command(os.Getenv("REMPART_KEYS_BIN"), "login", "--out", tokenFile)
	command.Env = append(os.Environ(), "REMPART_KEYS_TOKEN="+jwtFile) // main sets VAULT_ADDR and VAULT_CACERT
	if output, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("$REMPART_KEYS_BIN login: %w: %s", err, output)
	}
	token, err := os.ReadFile(tokenFile)
	return strings.TrimSpace(string(token)), err
}

// restartService returns when hack/clients has started a new process, and that is ready.
func restartService() error {
	fmt.Println("restart the service")
	_, err := bufio.NewReader(os.Stdin).ReadString('\n')
	return err
}

// autoUnseal runs Vault's transit seal, which is given one token and never logs in.
func autoUnseal(c *Checks, s Service) error {
	const rootKey = "the root key of a Vault"
	token, err := s.loginByCommand("friend")
	if err != nil {
		return err
	}
	ctx, wrapper := context.Background(), seal.NewWrapper()
	config := map[string]string{"address": s.address, "tls_ca_cert": s.ca, "token": token, "mount_path": "transit/", "key_name": s.cipher}
	if _, err := wrapper.SetConfig(ctx, wrapping.WithConfigMap(config)); err != nil {
		return err
	}
	defer wrapper.Finalize(ctx)
	sealed, err := wrapper.Encrypt(ctx, []byte(rootKey))
	if err != nil {
		return err
	}
	c.that("it seals with the token of rempart-keys login", strings.HasPrefix(string(sealed.Ciphertext), "vault:v"), sealed)

	// The wrapper makes this call too, but only logs its failure.
	client, err := api.NewClient(nil)
	if err != nil {
		return err
	}
	renewed, err := client.Auth().Token().RenewTokenAsSelf(token, 0)
	if err != nil {
		return err
	}
	c.that("the token is renewed for a day", renewed.Auth.LeaseDuration == leaseSeconds && renewed.Auth.Renewable, renewed.Auth)

	if err := restartService(); err != nil {
		return err
	}
	opened, err := wrapper.Decrypt(ctx, sealed)
	c.that("it unseals after a restart of the service", err == nil && string(opened) == rootKey, err)
	return nil
}
