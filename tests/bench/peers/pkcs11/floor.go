package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const recordBytes = 488 // of rempart-keys' ledger

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// printFloor measures what no key service can avoid: one call to the HSM for each request, and one append and sync for as many
// requests as there are connections. It has no network, TLS, JSON, authorization or second thread.
func printFloor(api *API, folder, connections string, each time.Duration) error {
	hsm, secret, pair := api.hsm, api.keys["acme/payments"].handle, api.keys["acme/receipts"].handle
	plain := bytes.Repeat([]byte{'x'}, 32)
	sealed, err := hsm.encrypt(secret, plain, nil)
	if err != nil {
		return err
	}
	calls := map[string]func() ([]byte, error){
		"encrypt": func() ([]byte, error) { return hsm.encrypt(secret, plain, nil) },
		"decrypt": func() ([]byte, error) { return hsm.decrypt(secret, sealed, nil) },
		"sign":    func() ([]byte, error) { return hsm.sign(pair, plain) },
	}
	file, err := os.Create(filepath.Join(folder, "floor"))
	if err != nil {
		return err
	}
	defer file.Close()
	fmt.Print("\n| the HSM and the disk alone | requests per CPU-second |\n|---|---|\n")
	for _, operation := range []string{"encrypt", "decrypt", "sign"} {
		for _, text := range strings.Split(connections, ",") {
			n, err := strconv.Atoi(text)
			if err != nil || n < 1 {
				return fmt.Errorf("-floor: %q is no number of connections", text)
			}
			rate, err := floorRate(calls[operation], file, n, each)
			if err != nil {
				return err
			}
			fmt.Printf("| %s, %d | %.0f |\n", operation, n, rate)
		}
	}
	return nil
}

func floorRate(call func() ([]byte, error), file *os.File, n int, each time.Duration) (float64, error) {
	records := bytes.Repeat([]byte{'x'}, n*recordBytes)
	requests, before := 0, cpuTime()
	for end := time.Now().Add(each); time.Now().Before(end); requests += n {
		for range n {
			if _, err := call(); err != nil {
				return 0, err
			}
		}
		if _, err := file.Write(records); err != nil {
			return 0, err
		}
		if err := syscall.Fdatasync(int(file.Fd())); err != nil {
			return 0, err
		}
	}
	return float64(requests) / (cpuTime() - before).Seconds(), nil
}
