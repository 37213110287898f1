// Makes one call with OVHcloud's or Scaleway's SDK to a server on loopback, and prints the result or the SDK's error. ../with_cloud_kms.py
// runs it.
//
// Usage: cloud-kms CA CREDENTIALS KEY_URL state|encrypt|decrypt TEXT ASSOCIATED_DATA
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/google/uuid"
	"github.com/ovh/okms-sdk-go"
	keymanager "github.com/scaleway/scaleway-sdk-go/api/key_manager/v1alpha1"
	"github.com/scaleway/scaleway-sdk-go/scw"
)

// Only the origin, the domain or region, and the key's ID are taken from the URL: the SDKs build their own paths.
var keyURL = regexp.MustCompile(`^(https://127\.0\.0\.1:\d+)/(api|key-manager/.*)/([^/]+)/(?:v1/servicekey|keys)/([^/]+)$`)

type call struct {
	http                                                   *http.Client
	origin, scope, key, token, operation, text, associated string
}

func (c call) ovh() (string, error) {
	client, err := okms.NewRestAPIClientWithHttp(c.origin, c.http)
	if err != nil {
		return "", err
	}
	if c.token != "" {
		client.SetCustomHeader("Authorization", "Bearer "+c.token)
	}
	ctx, domain, key := context.Background(), uuid.MustParse(c.scope), uuid.MustParse(c.key)
	switch c.operation {
	case "encrypt":
		return client.Encrypt(ctx, domain, key, c.associated, []byte(c.text))
	case "decrypt":
		plaintext, err := client.Decrypt(ctx, domain, key, c.associated, c.text)
		return string(plaintext), err
	}
	answer, err := client.GetServiceKey(ctx, domain, key, nil)
	if err != nil {
		return "", err
	}
	return fmt.Sprint((*answer.Attributes)["state"]), nil
}

func (c call) scaleway() (string, error) {
	options := []scw.ClientOption{scw.WithAPIURL(c.origin), scw.WithHTTPClient(c.http), scw.WithDefaultRegion(scw.Region(c.scope))}
	if c.token != "" {
		options = append(options, scw.WithAuth("SCWXXXXXXXXXXXXXXXXX", c.token)) // the access key is not sent
	}
	client, err := scw.NewClient(options...)
	if err != nil {
		return "", err
	}
	api, associated := keymanager.NewAPI(client), []byte(c.associated)
	switch c.operation {
	case "encrypt":
		answer, err := api.Encrypt(&keymanager.EncryptRequest{KeyID: c.key, Plaintext: []byte(c.text), AssociatedData: &associated})
		if err != nil {
			return "", err
		}
		return base64.StdEncoding.EncodeToString(answer.Ciphertext), nil
	case "decrypt":
		ciphertext, err := base64.StdEncoding.DecodeString(c.text)
		if err != nil {
			return "", err
		}
		answer, err := api.Decrypt(&keymanager.DecryptRequest{KeyID: c.key, Ciphertext: ciphertext, AssociatedData: &associated})
		if err != nil {
			return "", err
		}
		return string(answer.Plaintext), nil
	}
	answer, err := api.GetKey(&keymanager.GetKeyRequest{KeyID: c.key})
	if err != nil {
		return "", err
	}
	return answer.State.String(), nil
}

func run(args []string) (string, error) {
	if len(args) != 6 || !keyURL.MatchString(args[2]) {
		return "", errors.New("usage: cloud-kms CA CREDENTIALS https://127.0.0.1:PORT/KEY state|encrypt|decrypt TEXT ASSOCIATED_DATA")
	}
	ca, err := os.ReadFile(args[0])
	if err != nil {
		return "", err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	// The folder has a certificate, a token, or neither.
	if pair, err := tls.LoadX509KeyPair(filepath.Join(args[1], "tls.crt"), filepath.Join(args[1], "tls.key")); err == nil {
		config.Certificates = []tls.Certificate{pair}
	}
	token, _ := os.ReadFile(filepath.Join(args[1], "token"))
	url := keyURL.FindStringSubmatch(args[2])
	c := call{
		http:   &http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: time.Minute},
		origin: url[1], scope: url[3], key: url[4], token: string(token), operation: args[3], text: args[4], associated: args[5],
	}
	if url[2] == "api" {
		return c.ovh()
	}
	return c.scaleway()
}

func main() {
	result, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Print(result)
}
