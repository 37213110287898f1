package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"
)

// regionEdit is a change of a region's spec. Its patch differs from one round to the next.
type regionEdit struct {
	name  string
	patch func(round int) object
}

var regionEdits = []regionEdit{
	{"a registry is added", func(round int) object {
		return object{"images": object{"registries": append([]string{fmt.Sprintf("more-%d.example", round)}, registries...)}}
	}},
	{"an address range is added", func(round int) object {
		return object{"network": object{"ranges": []string{"10.0.0.0/8", fmt.Sprintf("192.168.%d.0/24", round)}}}
	}},
	{"the mode changes", func(round int) object { return object{"enforcement": []string{"Warn", "Enforce"}[round%2]} }},
}

// EditCost has one value for each round.
type EditCost struct {
	Edit          string    `json:"edit"`
	Seconds       []float64 `json:"secondsToReady"`
	ServerSeconds []float64 `json:"apiServerCpuSeconds"`
}

// timeEdits measures from an edit of a region to its Ready condition. The API server compiles each changed policy twice meanwhile.
func (a *Admission) timeEdits(ctx context.Context) error {
	c, err := NewCluster(ctx, a.root, a.cores, noControllers)
	if err != nil {
		return err
	}
	defer c.Down()
	if err := a.declareCounted(ctx, c, countedSetting{regions: 1}); err != nil {
		return err
	}
	operator, err := StartSubject(a.cores, c.Kubeconfig, a.log("edits"), a.operator, "--leader-elect=false", "--metrics-addr", "0", "--health-addr", "0")
	if err != nil {
		return err
	}
	defer operator.Kill()
	// A new operator first writes its policies again.
	if err := editAndAwaitReady(ctx, c.API, regionEdits[0].patch(a.rounds)); err != nil {
		return err
	}
	for _, edit := range regionEdits {
		cost := EditCost{Edit: edit.name}
		for round := range a.rounds {
			seconds, cpu, err := timeEdit(ctx, c, edit.patch(round))
			if err != nil {
				return fmt.Errorf("%s: %w", edit.name, err)
			}
			cost.Seconds, cost.ServerSeconds = append(cost.Seconds, seconds), append(cost.ServerSeconds, cpu)
		}
		a.result.Edits = append(a.result.Edits, cost)
	}
	return nil
}

func timeEdit(ctx context.Context, c *Cluster, spec object) (seconds, serverSeconds float64, err error) {
	pid, err := c.serverPid()
	if err = errors.Join(err, c.settle(ctx)); err != nil {
		return 0, 0, err
	}
	before, errBefore := cpuOf(pid)
	start := time.Now()
	err = editAndAwaitReady(ctx, c.API, spec)
	seconds = time.Since(start).Seconds()
	after, errAfter := cpuOf(pid)
	return seconds, (after - before).Seconds(), errors.Join(err, errBefore, errAfter)
}

func editAndAwaitReady(ctx context.Context, api *API, spec object) error {
	const path = regionsPath + "/region-0"
	if err := api.Send(ctx, "PATCH", path, mergeType, mustJSON(object{"spec": spec})); err != nil {
		return err
	}
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline) && pause(ctx, 50*time.Millisecond); {
		body, err := api.Do(ctx, "GET", path, "", nil)
		if err != nil {
			return err
		}
		var region struct {
			Metadata struct{ Generation int }
			Status   struct {
				Conditions []struct {
					Type, Status       string
					ObservedGeneration int
				}
			}
		}
		if err := json.Unmarshal(body, &region); err != nil {
			return err
		}
		for _, one := range region.Status.Conditions {
			if one.Type == "Ready" && one.Status == "True" && one.ObservedGeneration == region.Metadata.Generation {
				return nil
			}
		}
	}
	return errors.New("the region is not Ready two minutes after the edit")
}

func (r *AdmissionResult) editsTable(out io.Writer) {
	fmt.Fprint(out, "\nFrom an edit of a region to Ready, medians:\n\n| edit | s | API server CPU, s |\n|---|---|---|\n")
	for _, cost := range r.Edits {
		fmt.Fprintf(out, "| %s | %.1f | %.2f |\n", cost.Edit, median(cost.Seconds), median(cost.ServerSeconds))
	}
}
