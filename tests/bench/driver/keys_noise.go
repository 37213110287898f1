package main

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// `driver keys-noise` is the noisy tenant of keys_neighbour.go. It is a process of its own, so that the quiet tenant's times do not
// include waiting for its goroutines. It prints a line when all its connections are at work, and its counts when its input ends.

const (
	noisyKeys = 10          // declare_noisy_tenant in hack/bench creates them
	noisyPeer = "127.0.0.2" // and gives its pod this address
)

// noise is a load: each connection sends its request again as soon as it is answered, whatever the answer.
type noise struct {
	name        string
	connections int
	request     func(client *keyClient, key, jwt string) []byte
}

var noises = []noise{
	{"100 parallel rotations", 100, func(client *keyClient, key, _ string) []byte {
		return client.request("PUT", "transit/keys/"+key+"/rotate", nil)
	}},
	{"100 parallel logins", 100, func(client *keyClient, _, jwt string) []byte {
		return client.request("PUT", "auth/kubernetes/login", map[string]string{"role": "any", "jwt": jwt})
	}},
	{"16 parallel batches of 1,000 x 512 bytes", 16, func(client *keyClient, key, _ string) []byte {
		item := map[string]string{"plaintext": base64.StdEncoding.EncodeToString(make([]byte, 512))}
		return client.request("PUT", "transit/encrypt/"+key, map[string]any{"batch_input": slices.Repeat([]map[string]string{item}, 1000)})
	}},
	{"1,000 connections that encrypt", 1000, func(client *keyClient, key, _ string) []byte {
		return client.request("PUT", "transit/encrypt/"+key, map[string]string{"plaintext": "bm9pc2U="})
	}},
}

// outcomes counts answers by their status, and "dropped" where there was none.
type outcomes map[string]int

func (o outcomes) String() string {
	var parts []string
	for _, status := range slices.Sorted(maps.Keys(o)) {
		parts = append(parts, fmt.Sprintf("%s: %d", status, o[status]))
	}
	return strings.Join(parts, ", ")
}

// persistent is a client with one connection, which it opens again when the service has closed it.
type persistent struct {
	client *keyClient
	open   *connection
}

// send returns the outcome of one request.
func (p *persistent) send(ctx context.Context, request []byte) string {
	if p.open == nil {
		crew, err := p.client.connect(ctx, 1)
		if err != nil {
			return "dropped"
		}
		p.open = crew.connections[0]
	}
	response, _, err := p.open.roundTrip(request)
	if err != nil || response.Close {
		p.close()
	}
	if err != nil {
		return "dropped"
	}
	return fmt.Sprint(response.StatusCode)
}

func (p *persistent) close() {
	if p.open != nil {
		_ = p.open.conn.Close()
		p.open = nil
	}
}

func keysNoise(ctx context.Context, arguments []string) error {
	flags := flag.NewFlagSet("keys-noise", flag.ExitOnError)
	port := flags.Int("port", 18200, "where the service listens, on loopback")
	ca := flags.String("ca", "", "its CA certificate")
	number := flags.Int("load", 0, "which of the loads")
	_ = flags.Parse(arguments)
	if *number < 0 || *number >= len(noises) {
		return fmt.Errorf("-load goes from 0 to %d", len(noises)-1)
	}
	load := noises[*number]
	client, err := newKeyClient(fmt.Sprintf("127.0.0.1:%d", *port), *ca)
	if err != nil {
		return err
	}
	client.from = &net.TCPAddr{IP: net.ParseIP(noisyPeer)}
	input := bufio.NewReader(os.Stdin)
	jwt, err := input.ReadString('\n')
	if err != nil {
		return fmt.Errorf("the first line of the input should be the pod's token: %w", err)
	}
	jwt = strings.TrimSpace(jwt)
	if err := client.logInWith(ctx, jwt); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute) // also ends a load that nobody stops
	defer cancel()
	var stop atomic.Bool
	var connected, workers sync.WaitGroup
	counts := make([]outcomes, load.connections)
	for i := range counts {
		counts[i] = outcomes{}
		request := load.request(client, fmt.Sprintf("noise-%d", i%noisyKeys), jwt)
		connected.Add(1)
		workers.Go(func() {
			one := &persistent{client: client}
			defer one.close()
			if crew, err := client.connect(ctx, 1); err == nil {
				one.open = crew.connections[0]
			} else {
				counts[i]["dropped"]++
			}
			connected.Done()
			connected.Wait()
			for !stop.Load() && ctx.Err() == nil {
				counts[i][one.send(ctx, request)]++
			}
		})
	}
	connected.Wait()
	fmt.Println("at work")
	_, err = io.Copy(io.Discard, input)
	stop.Store(true)
	workers.Wait()
	all := outcomes{}
	for _, some := range counts {
		for status, n := range some {
			all[status] += n
		}
	}
	return errors.Join(err, json.NewEncoder(os.Stdout).Encode(all))
}

func (c *keyClient) logInWith(ctx context.Context, jwt string) error {
	crew, err := c.connect(ctx, 1)
	if err != nil {
		return err
	}
	defer crew.close()
	body, err := crew.connections[0].exchange(c.request("PUT", "auth/kubernetes/login", map[string]string{"role": "any", "jwt": jwt}))
	if err != nil {
		return fmt.Errorf("login: %w", err)
	}
	c.token = textAfter(body, "client_token")
	return nil
}
