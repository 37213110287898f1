package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// `driver keys` measures the key service beside its twin (../peers/pkcs11): hack/bench keys. A subject is a folder with a program
// `start`, which becomes the service and listens where KEYS_ADDRESS says, and one `token`, which prints a token that has logged in
// there. Since SoftHSM does not bear two processes, one runs at a time; they take turns. Two more cases measure the key service alone:
// keys_neighbour.go and keys_creation.go.

var operations = []string{"encrypt", "decrypt", "sign"}

// KeyTurn is one subject's answers to one operation from so many connections.
type KeyTurn struct {
	Subject     string  `json:"subject"`
	Round       int     `json:"round"`
	Operation   string  `json:"operation"`
	Connections int     `json:"connections"`
	Requests    int     `json:"requests"`
	Seconds     float64 `json:"seconds"`
	PerCPU      float64 `json:"requestsPerCpuSecond"`
	P50         float64 `json:"p50Ms"`
	P99         float64 `json:"p99Ms"`
}

// KeyLife is what a subject needed from its start to its end, over all that a round asks of it.
type KeyLife struct {
	Subject    string  `json:"subject"`
	Round      int     `json:"round"`
	ReadyMs    float64 `json:"readyMs"` // from its start to its first answer
	PeakRSSKiB int     `json:"peakRssKiB"`
}

// KeyResult is what is written to the JSON file.
type KeyResult struct {
	When    time.Time         `json:"when"`
	Machine map[string]string `json:"machine"`
	Lives   []*KeyLife        `json:"lives"`
	Turns   []*KeyTurn        `json:"turns"`

	Neighbours []*Neighbour `json:"neighbours,omitempty"`
	Creations  []*Creation  `json:"creations,omitempty"`
}

type keyBench struct {
	work, subjectCores string
	ca                 string
	port               int
	connections        []int
	each               time.Duration
}

func keys(ctx context.Context, arguments []string) error {
	flags := flag.NewFlagSet("keys", flag.ExitOnError)
	work := flags.String("work", "", "folder with the subjects' folders, ca.pem beside them")
	names := flags.String("subjects", "rempart,twin", "who takes part; ratios are those of the first to each other")
	cases := flags.String("cases", "speed,neighbour,creation", "what is measured")
	total := flags.Int("keys", 2000, "how many keys the case creation creates")
	port := flags.Int("port", 18200, "where they listen, on loopback")
	rounds := flags.Int("rounds", 5, "turns of each subject")
	connections := flags.String("connections", "1,16,64", "how many at the same time")
	each := flags.Duration("for", 2*time.Second, "how long each operation is asked for")
	cores := flags.String("subject-cores", "1", "the subject's cores")
	out := flags.String("out", "", "where the JSON goes")
	facts := flags.String("facts", "", "key=value;... for the JSON")
	_ = flags.Parse(arguments)

	b := &keyBench{work: *work, subjectCores: *cores, ca: filepath.Join(*work, "ca.pem"), port: *port, each: *each}
	for _, text := range strings.Split(*connections, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > 256 {
			return fmt.Errorf("-connections: %q is no number from 1 to 256", text)
		}
		b.connections = append(b.connections, n)
	}
	if *rounds < 1 || *rounds > 100 || *each <= 0 || *each > time.Minute {
		return errors.New("-rounds goes from 1 to 100, -for to 1m")
	}
	if *total < 2*measuredKeys || *total > 20_000 {
		return fmt.Errorf("-keys goes from %d to 20000", 2*measuredKeys)
	}
	chosen := strings.Split(*cases, ",")
	runtime.GOMAXPROCS(1) // it has one core
	result := &KeyResult{When: time.Now().UTC(), Machine: machine()}
	note(result.Machine, *facts)
	var err error
	if slices.Contains(chosen, "speed") {
		if err := b.speed(ctx, strings.Split(*names, ","), *rounds, *out, result); err != nil {
			return err
		}
	}
	if slices.Contains(chosen, "neighbour") {
		if result.Neighbours, err = b.neighbours(ctx); err != nil {
			return fmt.Errorf("the noisy neighbour: %w", err)
		}
		neighbourTable(os.Stdout, result.Neighbours)
	}
	// Last, since its HSM lacks the other cases' keys, and their statuses then say so.
	if slices.Contains(chosen, "creation") {
		if result.Creations, err = b.creations(ctx, *total); err != nil {
			return fmt.Errorf("creating keys: %w", err)
		}
		creationTable(os.Stdout, result.Creations)
	}
	return save(*out, result)
}

func (b *keyBench) speed(ctx context.Context, subjects []string, rounds int, out string, result *KeyResult) error {
	for round := 1; round <= rounds; round++ {
		for turn := range subjects {
			name := subjects[(turn+round-1)%len(subjects)] // each goes first now and then
			if err := b.round(ctx, name, round, result); err != nil {
				return fmt.Errorf("%s, round %d: %w", name, round, err)
			}
			if err := save(out, result); err != nil {
				return err
			}
			life := result.Lives[len(result.Lives)-1]
			fmt.Printf("round %d/%d, %s: ready after %.0f ms, peak %.1f MiB (load %s)\n", round, rounds, name, life.ReadyMs, float64(life.PeakRSSKiB)/1024, loadAverage())
		}
	}
	keysTable(os.Stdout, result, subjects, b.connections)
	return nil
}

// start starts the subject in this folder, and waits until it is ready.
func (b *keyBench) start(ctx context.Context, folder string) (*Subject, *keyClient, error) {
	client, err := newKeyClient(fmt.Sprintf("127.0.0.1:%d", b.port), b.ca)
	if err != nil {
		return nil, nil, err
	}
	subject, err := startProcess(b.subjectCores, filepath.Join(folder, "log"), []string{"KEYS_ADDRESS=" + client.address}, filepath.Join(folder, "start"))
	if err != nil {
		return nil, nil, err
	}
	if err := client.waitUntilReady(ctx, subject); err != nil {
		subject.Kill()
		return nil, nil, err
	}
	return subject, client, nil
}

// round starts a subject, asks all of it, and ends it.
func (b *keyBench) round(ctx context.Context, name string, round int, result *KeyResult) error {
	folder := filepath.Join(b.work, name)
	subject, client, err := b.start(ctx, folder)
	if err != nil {
		return err
	}
	defer subject.Kill() // where it was not stopped in order
	ready := time.Since(subject.started)
	if err := client.logIn(ctx, filepath.Join(folder, "token"), client.address); err != nil {
		return err
	}
	requests, err := client.requests()
	if err != nil {
		return err
	}
	for _, operation := range operations {
		for _, n := range b.connections {
			turn, err := b.turn(ctx, subject, client, requests[operation], n)
			if err != nil {
				return fmt.Errorf("%s, %d connections: %w", operation, n, err)
			}
			turn.Subject, turn.Round, turn.Operation = name, round, operation
			result.Turns = append(result.Turns, turn)
		}
	}
	peak, err := subject.MemoryKiB("VmHWM")
	if err != nil {
		return err
	}
	result.Lives = append(result.Lives, &KeyLife{name, round, float64(ready.Microseconds()) / 1000, peak})
	return subject.Stop()
}

// turn sends the same request again and again on n connections that stay open.
func (b *keyBench) turn(ctx context.Context, subject *Subject, client *keyClient, request []byte, n int) (*KeyTurn, error) {
	crew, err := client.connect(ctx, n)
	if err != nil {
		return nil, err
	}
	defer crew.close()
	if _, err := crew.ask(ctx, request, b.each/10); err != nil { // handshakes, first allocations
		return nil, err
	}
	before, err := subject.CPU()
	if err != nil {
		return nil, err
	}
	start := time.Now()
	taken, err := crew.ask(ctx, request, b.each)
	wall := time.Since(start)
	after, failed := subject.CPU()
	if err := errors.Join(err, failed, subject.Alive()); err != nil {
		return nil, err
	}
	slices.Sort(taken)
	at := func(q float64) float64 { return float64(taken[int(q*float64(len(taken)-1))].Microseconds()) / 1000 }
	turn := &KeyTurn{Connections: n, Requests: len(taken), Seconds: wall.Seconds(), P50: at(0.5), P99: at(0.99)}
	if cpu := after - before; cpu > 0 {
		turn.PerCPU = float64(len(taken)) / cpu.Seconds()
	}
	return turn, nil
}
