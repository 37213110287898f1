// The twin of rempart-keys: a key service for Vault's clients as a platform team would write it today in Go, with net/http, the usual
// PKCS#11 package, and a log of uses on the disk. It has what hack/bench keys measures, and no more: encrypt, decrypt and sign, for a
// session that it is told of at its start. Who may use what is decided at each use, from memory.
package main

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "twin:", err)
		os.Exit(1)
	}
}

func run() error {
	listen := flag.String("listen", "127.0.0.1:8200", "address")
	certificate := flag.String("certificate", "", "PEM file")
	key := flag.String("key", "", "PEM file")
	module := flag.String("module", "/usr/lib/softhsm/libsofthsm2.so", "the HSM's PKCS#11 library")
	token := flag.String("token", "", "the token's label")
	pinFile := flag.String("pin-file", "", "")
	ledger := flag.String("ledger", "", "folder for the log of uses")
	session := flag.String("session", "", "a client's token that is logged in already")
	hsmSessions := flag.Int("hsm-sessions", 8, "calls to the HSM at the same time")
	copies := flag.Bool("copies", false, "use copies of the keys that the HSM holds in its memory, which only SoftHSM's experts do")
	floor := flag.String("floor", "", "do not serve: measure the HSM, the disk and TLS alone, for these numbers of connections")
	each := flag.Duration("for", 2*time.Second, "how long -floor measures each row")
	flag.Parse()

	pin, err := os.ReadFile(*pinFile)
	if err != nil {
		return err
	}
	hsm, err := openHSM(*module, *token, strings.TrimSpace(string(pin)), *hsmSessions, *copies)
	if err != nil {
		return err
	}
	defer hsm.close()
	uses, err := openLedger(*ledger)
	if err != nil {
		return err
	}
	defer uses.close()
	api := newAPI(hsm, uses, *session)
	if err := api.addKey("payments", aes); err != nil {
		return err
	}
	if err := api.addKey("receipts", ec); err != nil {
		return err
	}
	if *floor != "" {
		return printFloor(api, *ledger, *floor, *certificate, *key, *each)
	}

	server := &http.Server{
		Addr: *listen, Handler: api.handler(), ErrorLog: log.New(os.Stderr, "", 0),
		TLSConfig:   &tls.Config{MinVersion: tls.VersionTLS12},
		ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, IdleTimeout: 90 * time.Second, MaxHeaderBytes: 16 << 10,
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- server.ListenAndServeTLS(*certificate, *key) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	bounded, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := server.Shutdown(bounded); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}
