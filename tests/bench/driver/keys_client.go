package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// keyClient speaks to a key service as Vault's clients do. While time is taken it sends bytes that were put together before, so that
// the load costs as little as it can.
type keyClient struct {
	address, token string
	tls            *tls.Config
	from           net.Addr // nil: any
}

func newKeyClient(address, ca string) (*keyClient, error) {
	pem, err := os.ReadFile(ca)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s has no certificate", ca)
	}
	return &keyClient{address: address, tls: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}}, nil
}

// waitUntilReady asks for its health until it says that all is well.
func (c *keyClient) waitUntilReady(ctx context.Context, subject *Subject) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	pause := time.NewTicker(5 * time.Millisecond)
	defer pause.Stop()
	for {
		crew, err := c.connect(ctx, 1)
		if err == nil {
			_, err = crew.connections[0].exchange(c.request("GET", "sys/health", nil))
			crew.close()
		}
		if err == nil {
			return nil
		}
		if ended := subject.Alive(); ended != nil {
			return ended
		}
		select {
		case <-pause.C:
		case <-ctx.Done():
			return fmt.Errorf("not ready within a minute: %w", err)
		}
	}
}

func (c *keyClient) logIn(ctx context.Context, program, address string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, program)
	command.Env, command.Stderr = append(os.Environ(), "KEYS_ADDRESS="+address), os.Stderr
	out, err := command.Output()
	c.token = strings.TrimSpace(string(out))
	if err == nil && c.token == "" {
		err = errors.New("it printed none")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", program, err)
	}
	return nil
}

func (c *keyClient) request(method, path string, body any) []byte {
	text := []byte{}
	if body != nil {
		text, _ = json.Marshal(body) // maps of strings
	}
	return fmt.Appendf(nil, "%s /v1/%s HTTP/1.1\r\nHost: %s\r\nX-Vault-Request: true\r\nX-Vault-Token: %s\r\nContent-Length: %d\r\n\r\n%s",
		method, path, c.address, c.token, len(text), text)
}

// requests makes those that are measured, by operation, and shows that the subject does what it should: what it encrypts it decrypts.
func (c *keyClient) requests() (map[string][]byte, error) {
	crew, err := c.connect(context.Background(), 1)
	if err != nil {
		return nil, err
	}
	defer crew.close()
	ask := func(request []byte, member string) (string, error) {
		body, err := crew.connections[0].exchange(request)
		if err != nil {
			return "", err
		}
		var answer struct{ Data map[string]any }
		err = json.Unmarshal(body, &answer)
		text, _ := answer.Data[member].(string)
		if err == nil && text == "" {
			err = fmt.Errorf("an answer without %s: %s", member, body)
		}
		return text, err
	}
	plain := base64.StdEncoding.EncodeToString([]byte("a data key is 32 bytes, as SOPS'")) // what most clients send
	encrypt := c.request("PUT", "transit/encrypt/payments", map[string]string{"plaintext": plain})
	ciphertext, err := ask(encrypt, "ciphertext")
	if err != nil {
		return nil, err
	}
	decrypt := c.request("PUT", "transit/decrypt/payments", map[string]string{"ciphertext": ciphertext})
	opened, err := ask(decrypt, "plaintext")
	if err != nil {
		return nil, err
	}
	if opened != plain {
		return nil, fmt.Errorf("what was decrypted is %q, not %q", opened, plain)
	}
	sign := c.request("PUT", "transit/sign/receipts/sha2-256", map[string]string{"input": plain})
	if _, err := ask(sign, "signature"); err != nil {
		return nil, err
	}
	return map[string][]byte{"encrypt": encrypt, "decrypt": decrypt, "sign": sign}, nil
}

// connection is one that stays open.
type connection struct {
	conn   *tls.Conn
	reader *bufio.Reader
}

// roundTrip returns the answer and its body, whatever the status.
func (c *connection) roundTrip(request []byte) (*http.Response, []byte, error) {
	if err := c.conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		return nil, nil, err
	}
	if _, err := c.conn.Write(request); err != nil {
		return nil, nil, err
	}
	response, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		return nil, nil, err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, 4<<20))
	return response, body, err
}

// exchange wants a 200, and gives its body.
func (c *connection) exchange(request []byte) ([]byte, error) {
	response, body, err := c.roundTrip(request)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(body))
	}
	return body, err
}

type crew struct{ connections []*connection }

func (c *keyClient) connect(ctx context.Context, n int) (*crew, error) {
	all := &crew{}
	dialer := &tls.Dialer{Config: c.tls, NetDialer: &net.Dialer{LocalAddr: c.from, Timeout: 30 * time.Second}}
	for range n {
		conn, err := dialer.DialContext(ctx, "tcp", c.address)
		if err != nil {
			all.close()
			return nil, err
		}
		all.connections = append(all.connections, &connection{conn.(*tls.Conn), bufio.NewReader(conn)})
	}
	return all, nil
}

func (c *crew) close() {
	for _, one := range c.connections {
		_ = one.conn.Close()
	}
}

// ask sends the request on each connection, again when it was answered, for so long; it gives the time of each answer.
func (c *crew) ask(ctx context.Context, request []byte, long time.Duration) ([]time.Duration, error) {
	taken := make([][]time.Duration, len(c.connections))
	wrong := make([]error, len(c.connections))
	end := time.Now().Add(long)
	var workers sync.WaitGroup
	for i, one := range c.connections {
		workers.Go(func() {
			for start := time.Now(); ; {
				if _, wrong[i] = one.exchange(request); wrong[i] != nil {
					return
				}
				now := time.Now()
				taken[i] = append(taken[i], now.Sub(start))
				if start = now; now.After(end) || ctx.Err() != nil {
					return
				}
			}
		})
	}
	workers.Wait()
	var all []time.Duration
	for _, some := range taken {
		all = append(all, some...)
	}
	return all, errors.Join(append(wrong, ctx.Err())...)
}
