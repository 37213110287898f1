package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"
)

// The noisy neighbour: how long a quiet tenant's encrypt takes alone, and beside each load of a tenant in another namespace
// (keys_noise.go).

const quietPause = 5 * time.Millisecond // between the quiet tenant's requests

// Neighbour is what the quiet tenant saw beside one load.
type Neighbour struct {
	Load    string   `json:"load"`
	P50     float64  `json:"p50Ms"`
	P99     float64  `json:"p99Ms"`
	Max     float64  `json:"maxMs"`
	LoginMs float64  `json:"loginMs"` // one login on a new connection
	Quiet   outcomes `json:"quiet"`
	Noisy   outcomes `json:"noisy,omitempty"`
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func (b *keyBench) neighbours(ctx context.Context) ([]*Neighbour, error) {
	folder := filepath.Join(b.work, "rempart")
	subject, client, err := b.start(ctx, folder)
	if err != nil {
		return nil, err
	}
	defer subject.Kill()
	if err := client.logIn(ctx, filepath.Join(folder, "token"), client.address); err != nil {
		return nil, err
	}
	requests, err := client.requests()
	if err != nil {
		return nil, err
	}
	quietJWT, err := exec.CommandContext(ctx, filepath.Join(folder, "jwt"), "friend").Output()
	if err != nil {
		return nil, fmt.Errorf("the quiet pod's token: %w", err)
	}
	noisyJWT, err := exec.CommandContext(ctx, filepath.Join(b.work, "noisy-jwt")).Output()
	if err != nil {
		return nil, fmt.Errorf("the noisy pod's token: %w", err)
	}
	login := client.request("PUT", "auth/kubernetes/login", map[string]string{"role": "any", "jwt": string(bytes.TrimSpace(quietJWT))})
	measure := func(load string) *Neighbour { return b.quiet(ctx, client, load, requests["encrypt"], login) }

	all := []*Neighbour{measure("idle")}
	for number, load := range noises {
		noisy, err := b.beside(ctx, number, string(bytes.TrimSpace(noisyJWT)), func() { all = append(all, measure(load.name)) })
		if err := errors.Join(err, subject.Alive()); err != nil {
			return nil, fmt.Errorf("%s: %w", load.name, err)
		}
		all[len(all)-1].Noisy = noisy
	}
	return all, subject.Stop()
}

// quiet encrypts on one connection, with pauses, and then logs in once. Requests that fail count with their times.
func (b *keyBench) quiet(ctx context.Context, client *keyClient, load string, encrypt, login []byte) *Neighbour {
	seen := &Neighbour{Load: load, Quiet: outcomes{}}
	one := &persistent{client: client}
	defer one.close()
	timed := func(request []byte) float64 {
		start := time.Now()
		seen.Quiet[one.send(ctx, request)]++
		return milliseconds(time.Since(start))
	}
	timed(encrypt) // with the handshake
	end := time.Now().Add(2 * b.each)
	taken := []float64{timed(encrypt)}
	for time.Now().Before(end) && pause(ctx, quietPause) {
		taken = append(taken, timed(encrypt))
	}
	one.close()
	seen.LoginMs = timed(login)
	slices.Sort(taken)
	seen.P50, seen.P99, seen.Max = taken[len(taken)/2], taken[len(taken)*99/100], taken[len(taken)-1]
	return seen
}

// beside calls `measure` while the load of this number runs. The load shares the driver's core, at the lowest priority.
func (b *keyBench) beside(ctx context.Context, number int, jwt string, measure func()) (outcomes, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, "nice", "-n", "19", self, "keys-noise", "-port", strconv.Itoa(b.port), "-ca", b.ca, "-load", strconv.Itoa(number))
	command.Stderr = os.Stderr
	in, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := command.Start(); err != nil {
		return nil, err
	}
	lines := bufio.NewReader(out)
	if _, err = io.WriteString(in, jwt+"\n"); err == nil {
		_, err = lines.ReadString('\n')
	}
	if err == nil {
		measure()
	}
	var noisy outcomes
	err = errors.Join(err, in.Close(), json.NewDecoder(lines).Decode(&noisy), command.Wait())
	return noisy, err
}

func neighbourTable(out io.Writer, all []*Neighbour) {
	fmt.Fprint(out, "\n| beside | p50, ms | p99, ms | p99 of idle | max, ms | a login, ms | quiet tenant's answers | noisy tenant's answers |\n")
	fmt.Fprint(out, "|---|---|---|---|---|---|---|---|\n")
	for _, one := range all {
		fmt.Fprintf(out, "| %s | %.2f | %.2f | %.1f | %.1f | %.1f | %s | %s |\n",
			one.Load, one.P50, one.P99, one.P99/all[0].P99, one.Max, one.LoginMs, one.Quiet, one.Noisy)
	}
}
