package main

import (
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	listedPods      = 5000
	listedNamespace = "bench-listed"
	listingAim      = 0.45 // of a baseline that lists pods twice
)

// listing measures the API server's µs per pod for one start of an operator, until its first audit: a start with the
// pods, less one without.
func (b *Bench) listing(ctx context.Context, rounds int, chosen []string, result *Result) error {
	c, err := NewCluster(ctx, b.root, b.serverCores, noControllers)
	if err != nil {
		return err
	}
	defer c.Down()
	if err := c.Declare(ctx, 0); err != nil {
		return err
	}
	err = c.apply(ctx, mustJSON(object{"apiVersion": "v1", "kind": "List", "items": []object{
		{"apiVersion": "v1", "kind": "Namespace", "metadata": object{"name": listedNamespace, "labels": object{"rempart.dev/region": regionName}}},
		{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": object{"name": "default", "namespace": listedNamespace}}}}))
	if err != nil {
		return err
	}
	operators := slices.DeleteFunc(slices.Clone(chosen), func(name string) bool { return name == "twin" || name == "raw" })
	without, err := b.starts(ctx, c, operators, rounds, 0)
	if err != nil {
		return err
	}
	for i := range listedPods {
		pod := tenantPod()
		pod["metadata"].(object)["name"] = nameOf(i)
		if err := c.API.Send(ctx, "POST", namespaced("/api/v1/pods", listedNamespace, ""), "application/json", mustJSON(pod)); err != nil {
			return err
		}
	}
	with, err := b.starts(ctx, c, operators, rounds, listedPods)
	if err != nil {
		return err
	}
	result.Listing = map[string][]float64{}
	fmt.Fprintf(b.out, "\n| a start with %d pods | API server's CPU a pod, µs |\n|---|---|\n", listedPods)
	for _, name := range operators {
		var perPod []float64
		for _, used := range with[name] {
			perPod = append(perPod, (used-median(without[name]))/listedPods)
		}
		result.Listing[name] = perPod
		fmt.Fprintf(b.out, "| %s | %.0f (%.0f to %.0f) |\n", name, median(perPod), slices.Min(perPod), slices.Max(perPod))
	}
	if len(operators) == 2 {
		ratio := median(result.Listing["rempart"]) / median(result.Listing["baseline"])
		result.Aims = append(result.Aims, atMost("listing pods at startup, as a share of the baseline's", ratio, listingAim))
	}
	return nil
}

// starts returns the API server's µs for each start. An operator's first is left out: it rewrites the other's policies.
func (b *Bench) starts(ctx context.Context, c *Cluster, operators []string, rounds, pods int) (map[string][]float64, error) {
	used := map[string][]float64{}
	podLists := call{verb: "LIST", resource: "pods"}
	for _, name := range operators {
		before, err := c.API.Calls(ctx)
		if err != nil {
			return nil, err
		}
		for round := 0; round <= rounds; round++ {
			cpu, err := b.startUntilAudited(ctx, c, name, pods)
			if err != nil {
				return nil, fmt.Errorf("%s with %d pods: %w", name, pods, err)
			}
			if round > 0 {
				used[name] = append(used[name], float64(cpu.Microseconds()))
			}
		}
		after, err := c.API.Calls(ctx)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(b.out, "%s with %d pods: %d pages of pods a start, besides its watch\n", name, pods, (after[podLists]-before[podLists])/(rounds+1))
	}
	return used, nil
}

func (b *Bench) startUntilAudited(ctx context.Context, c *Cluster, name string, pods int) (time.Duration, error) {
	region := "sovereignregion/" + regionName
	if err := c.API.Send(ctx, "PATCH", regionsPath+"/"+regionName+"/status", mergeType, mustJSON(object{"status": object{"audit": nil}})); err != nil {
		return 0, err
	}
	server, err := c.serverPid()
	if err == nil {
		err = c.settle(ctx)
	}
	if err != nil {
		return 0, err
	}
	before, err := cpuOf(server)
	if err != nil {
		return 0, err
	}
	operator, err := StartSubject(b.subjectCores, c.Kubeconfig, b.log(name, "listing"), b.argv[name]...)
	if err != nil {
		return 0, err
	}
	defer operator.Kill()
	if err := c.kubectl(ctx, "wait", fmt.Sprintf("--for=jsonpath={.status.audit.objects}=%d", pods), "--timeout=2m", region); err != nil {
		return 0, err
	}
	if err := c.settle(ctx); err != nil {
		return 0, err
	}
	after, err := cpuOf(server)
	return after - before, err
}
