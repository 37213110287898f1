package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// What creating a key costs in an empty HSM, and in one that has many keys.

const (
	tenantKeysPath = groupPath + "/namespaces/acme/tenantkeys"
	measuredKeys   = 100 // at each end; CPU time is counted in ticks of 10 ms
	keysAtOnce     = 8   // between the ends
)

// Creation is the cost of the keys First to Last, created one after the other.
type Creation struct {
	First int     `json:"first"`
	Last  int     `json:"last"`
	CPUMs float64 `json:"cpuMsPerKey"` // the service's, SoftHSM included
	P50   float64 `json:"p50Ms"`       // from the request for the TenantKey until it is Active
}

type keyCreator struct {
	api     *API
	subject *Subject
	active  chan string // names, from the watch; each may come again
	done    map[string]bool
}

func (b *keyBench) creations(ctx context.Context, total int) ([]*Creation, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	api, err := NewAPI("kubectl", os.Getenv("KUBECONFIG"), 2)
	if err != nil {
		return nil, err
	}
	quota := fmt.Sprintf(`{"spec":{"tenantKeys":{"quotas":[{"keys":%d,"versions":%[1]d}]}}}`, 2*total)
	if err := api.Send(ctx, "PATCH", groupPath+"/sovereignregions/"+regionName, "application/merge-patch+json", []byte(quota)); err != nil {
		return nil, err
	}
	subject, _, err := b.start(ctx, filepath.Join(b.work, "creation", "rempart"))
	if err != nil {
		return nil, err
	}
	defer subject.Kill()
	c := &keyCreator{api: api, subject: subject, active: make(chan string, total), done: map[string]bool{}}
	// A watch that ends shows as a key that does not become Active.
	if _, err := api.Watch(ctx, tenantKeysPath, func(event []byte) {
		if textAfter(event, "state") == "Active" {
			select {
			case c.active <- textAfter(event, "name"):
			case <-ctx.Done():
			}
		}
	}); err != nil {
		return nil, err
	}
	if err := c.create(ctx, 0, 0); err != nil { // the service's first connections and allocations
		return nil, err
	}
	first, err := c.measure(ctx, 1)
	if err != nil {
		return nil, err
	}
	for from := measuredKeys + 1; from <= total-measuredKeys; from += keysAtOnce {
		if err := c.create(ctx, from, min(from+keysAtOnce-1, total-measuredKeys)); err != nil {
			return nil, err
		}
	}
	last, err := c.measure(ctx, total-measuredKeys+1)
	if err != nil {
		return nil, err
	}
	return []*Creation{first, last}, subject.Stop()
}

// create creates the TenantKeys of these numbers, and waits until all are Active.
func (c *keyCreator) create(ctx context.Context, first, last int) error {
	name := func(number int) string { return fmt.Sprintf("key-%d", number) }
	for number := first; number <= last; number++ {
		body := fmt.Appendf(nil, `{"apiVersion":"rempart.dev/v1alpha1","kind":"TenantKey","metadata":{"name":%q},`+
			`"spec":{"region":"france","operations":["encrypt"]}}`, name(number))
		if err := c.api.Send(ctx, "POST", tenantKeysPath, "application/json", body); err != nil {
			return err
		}
	}
	limit := time.After(time.Minute)
	for number := first; number <= last; number++ {
		for !c.done[name(number)] {
			select {
			case one := <-c.active:
				c.done[one] = true
			case <-limit:
				return errors.Join(fmt.Errorf("%s is not Active after a minute", name(number)), c.subject.Alive())
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

func (c *keyCreator) measure(ctx context.Context, first int) (*Creation, error) {
	before, err := c.subject.CPU()
	if err != nil {
		return nil, err
	}
	last := first + measuredKeys - 1
	var taken []float64
	for number := first; number <= last; number++ {
		start := time.Now()
		if err := c.create(ctx, number, number); err != nil {
			return nil, err
		}
		taken = append(taken, milliseconds(time.Since(start)))
	}
	after, err := c.subject.CPU()
	return &Creation{first, last, milliseconds(after-before) / measuredKeys, median(taken)}, err
}

func creationTable(out io.Writer, all []*Creation) {
	fmt.Fprint(out, "\n| keys | CPU for each, ms | of the first | until Active, p50, ms | of the first |\n|---|---|---|---|---|\n")
	for _, one := range all {
		fmt.Fprintf(out, "| %d to %d | %.1f | %.2f | %.1f | %.2f |\n", one.First, one.Last, one.CPUMs, one.CPUMs/all[0].CPUMs, one.P50, one.P50/all[0].P50)
	}
}
