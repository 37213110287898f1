package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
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
// requests as there are connections. TLS is measured apart, and added. It has no JSON, authorization or second thread.
func printFloor(api *API, folder, connections, certificate, key string, each time.Duration) error {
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
	network, err := tlsCost(certificate, key, each)
	if err != nil {
		return err
	}
	fmt.Print("\n| floor, requests per CPU-second | the HSM and the disk | with TLS |\n|---|---|---|\n")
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
			fmt.Printf("| %s, %d | %.0f | %.0f |\n", operation, n, rate, 1/(1/rate+network.Seconds()))
		}
	}
	return nil
}

// tlsCost returns the CPU time of one end of an exchange over loopback. Both ends are in this process, and do the same work.
func tlsCost(certificate, key string, each time.Duration) (time.Duration, error) {
	pair, err := tls.LoadX509KeyPair(certificate, key)
	if err != nil {
		return 0, err
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	if err != nil {
		return 0, err
	}
	defer listener.Close()
	go func() {
		if server, err := listener.Accept(); err == nil {
			defer server.Close()
			_, _ = io.Copy(server, server)
		}
	}()
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	client, err := tls.Dial("tcp", listener.Addr().String(), &tls.Config{RootCAs: roots})
	if err != nil {
		return 0, err
	}
	defer client.Close()
	message, ends, before := make([]byte, 450), 0, cpuTime()
	for end := time.Now().Add(each); time.Now().Before(end); ends += 2 {
		if _, err := client.Write(message); err != nil {
			return 0, err
		}
		if _, err := io.ReadFull(client, message); err != nil {
			return 0, err
		}
	}
	return (cpuTime() - before) / time.Duration(max(ends, 1)), nil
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
