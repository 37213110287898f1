package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// way is one manner to write a new workload's child, or its first status.
type way struct {
	name, method, contentType, accept string
	ofStatus                          bool
}

const onlyMetadata = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"

var allWays = []way{
	{"child by apply (as the operator does)", "PATCH", applyType, "", false},
	{"child by apply, answer as protobuf", "PATCH", applyType, "application/vnd.kubernetes.protobuf", false},
	{"child by POST", "POST", "application/json", "", false},
	{"status by merge patch (as the operator does)", "PATCH", mergeType, "", true},
	{"status by merge patch, answer as PartialObjectMetadata", "PATCH", mergeType, onlyMetadata, true},
	{"status by PUT", "PUT", "application/json", "", true},
}

// request gives what is sent for workload i, which it creates if its status is to be written.
func (w way) request(ctx context.Context, api *API, i int) (path string, body []byte, err error) {
	const uid = "00000000-0000-0000-0000-000000000000"
	if !w.ofStatus {
		name := nameOf(i)
		if w.method == "POST" {
			name = ""
		}
		return namespaced(deploymentsPath, namespaceOf(i), name), mustJSON(child(i, uid)), nil
	}
	answer, err := api.Do(ctx, "POST", namespaced(workloadsPath, namespaceOf(i), ""), "application/json", mustJSON(workload(i)))
	if err != nil {
		return "", nil, err
	}
	var made struct {
		APIVersion, Kind string
		Metadata         struct{ ResourceVersion string }
	}
	err = json.Unmarshal(answer, &made)
	sent := status(i, uid, time.Now().UTC().Format(time.RFC3339))
	sent["apiVersion"], sent["kind"] = made.APIVersion, made.Kind
	sent["metadata"] = object{"name": nameOf(i), "resourceVersion": made.Metadata.ResourceVersion}
	return namespaced(workloadsPath, namespaceOf(i), nameOf(i)) + "/status", mustJSON(sent), err
}

// cost gives the API server's µs a request, for n workloads from the first on.
func (w way) cost(ctx context.Context, cluster *Cluster, first, n int) (float64, error) {
	var requests []func() error
	api := *cluster.API
	api.accept = w.accept
	for i := first; i < first+n; i++ {
		path, body, err := w.request(ctx, cluster.API, i)
		if err != nil {
			return 0, err
		}
		requests = append(requests, func() error { return api.Send(ctx, w.method, path+asTheOperator, w.contentType, body) })
	}
	server, err := cluster.serverPid()
	if err != nil {
		return 0, err
	}
	before, err := cpuOf(server)
	if err != nil {
		return 0, err
	}
	for _, send := range requests {
		if err := send(); err != nil {
			return 0, err
		}
	}
	after, err := cpuOf(server)
	return perWorkload(after-before, n), err
}

// ways lets them take turns before one API server.
func (b *Bench) ways(ctx context.Context, rounds int) (map[string][]float64, error) {
	const n = 300
	cluster, err := NewCluster(ctx, b.root, b.serverCores, noControllers)
	if err != nil {
		return nil, err
	}
	defer cluster.Down()
	if err := cluster.Declare(ctx, 0); err != nil {
		return nil, err
	}
	costs := map[string][]float64{}
	for turn := range rounds * len(allWays) {
		w := allWays[(turn+turn/len(allWays))%len(allWays)]
		cost, err := w.cost(ctx, cluster, turn*n, n)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", w.name, err)
		}
		costs[w.name] = append(costs[w.name], cost)
	}
	fmt.Fprint(b.out, "\n| way to write | API server's CPU a request, µs |\n|---|---|\n")
	for _, w := range allWays {
		its := costs[w.name]
		fmt.Fprintf(b.out, "| %s | %.0f (%.0f to %.0f) |\n", w.name, median(its), slices.Min(its), slices.Max(its))
	}
	return costs, nil
}
