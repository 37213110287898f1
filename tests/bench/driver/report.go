package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	middle := len(values) / 2
	if len(values)%2 == 1 {
		return values[middle]
	}
	return (values[middle-1] + values[middle]) / 2
}

// row is a line of the table: a number of each run that has it.
type row struct {
	name, format string
	of           func(*Run) (float64, bool)
	hasRaw       bool // the raw loop has it too
}

var rows = []row{
	{"cold to last write, s", "%.2f", func(r *Run) (float64, bool) { return r.Cold.Seconds, true }, true},
	{"  region's status included, s", "%.2f", func(r *Run) (float64, bool) { return r.Cold.SecondsAnything, true }, false},
	{"CPU a workload, µs", "%.0f", func(r *Run) (float64, bool) { return r.Cold.CPUus, true }, true},
	{"  without start-up", "%.0f", func(r *Run) (float64, bool) { return r.Cold.NetCPUus, true }, false},
	{"API server's CPU a workload, µs", "%.0f", func(r *Run) (float64, bool) { return r.Cold.ServerCPUus, true }, true},
	{"  without start-up", "%.0f", func(r *Run) (float64, bool) { return r.Cold.NetServerCPUus, true }, false},
	{"peak RSS, MiB", "%.1f", func(r *Run) (float64, bool) { return float64(r.Cold.PeakRSSKiB) / 1024, true }, false},
	{"KiB a cached object", "%.2f", func(r *Run) (float64, bool) { return r.Cold.KiBPerObject, true }, false},
	{"API calls a workload", "%.3f", func(r *Run) (float64, bool) { return r.Cold.CallsPerWorkload, true }, true},
	{"watch to write p50, ms", "%.2f", func(r *Run) (float64, bool) { return get(r.Steady, func(s *Steady) float64 { return s.P50 }) }, false},
	{"watch to write p99, ms", "%.2f", func(r *Run) (float64, bool) { return get(r.Steady, func(s *Steady) float64 { return s.P99 }) }, false},
	{"CPU a change, µs", "%.0f", func(r *Run) (float64, bool) {
		return get(r.Steady, func(s *Steady) float64 { return s.CPUusPerChange })
	}, false},
	{"API server's CPU a change, µs", "%.0f", func(r *Run) (float64, bool) {
		return get(r.Steady, func(s *Steady) float64 { return s.ServerCPUus })
	}, false},
	{"edit by hand to revert p50, ms", "%.2f", func(r *Run) (float64, bool) { return get(r.Steady, func(s *Steady) float64 { return s.RevertMs }) }, false},
	{"changes not followed in 10 s", "%.0f", func(r *Run) (float64, bool) {
		return get(r.Steady, func(s *Steady) float64 { return float64(s.Unseen) })
	}, false},
	{"writes in a minute of rest", "%.0f", func(r *Run) (float64, bool) { return get(r.Rest, func(s *Rest) float64 { return float64(s.Writes) }) }, false},
	{"  the region enforced", "%.0f", func(r *Run) (float64, bool) {
		return get(r.RestEnforced, func(s *Rest) float64 { return float64(s.Writes) })
	}, false},
	{"CPU in a minute of rest, ms", "%.0f", func(r *Run) (float64, bool) { return get(r.Rest, func(s *Rest) float64 { return s.CPUms }) }, false},
	{"  the region enforced", "%.0f", func(r *Run) (float64, bool) { return get(r.RestEnforced, func(s *Rest) float64 { return s.CPUms }) }, false},
}

func get[T any](phase *T, value func(*T) float64) (float64, bool) {
	if phase == nil {
		return 0, false
	}
	return value(phase), true
}

// medianOf returns false if no run of the subject with n workloads has the figure.
func medianOf(runs []*Run, n int, subject string, of func(*Run) (float64, bool)) (float64, bool) {
	var values []float64
	for _, r := range runs {
		if v, ok := of(r); ok && r.N == n && r.Subject == subject {
			values = append(values, v)
		}
	}
	return median(values), len(values) > 0
}

func reconcileAims(runs []*Run, n int) (aims []Aim) {
	add := func(what string, limit float64, of func(*Run) (float64, bool)) {
		ours, ran := medianOf(runs, n, "rempart", of)
		if twins, compared := medianOf(runs, n, "twin", of); ran && compared && n >= 1000 {
			aims = append(aims, atMost(fmt.Sprintf("%d workloads: %s as a share of the twin's", n, what), ours/twins, limit))
		}
	}
	add("time", 1, func(r *Run) (float64, bool) { return r.Cold.Seconds, true })
	add("time to revert an edit", 1.5, func(r *Run) (float64, bool) { return get(r.Steady, func(s *Steady) float64 { return s.RevertMs }) })
	return aims
}

// Table prints the medians of all runs with n workloads, and their ratios.
func Table(out io.Writer, runs []*Run, n int) {
	rounds := map[string]int{}
	for _, r := range runs {
		if r.N == n {
			rounds[r.Subject]++
		}
	}
	fmt.Fprintf(out, "\n%d workloads: medians of rempart %d, twin %d, raw loop %d runs\n\n", n, rounds["rempart"], rounds["twin"], rounds["raw"])
	w := tabwriter.NewWriter(out, 0, 0, 1, ' ', 0)
	fmt.Fprintln(w, "| \t| rempart\t| twin\t| raw loop\t| baseline\t| rempart/twin\t| rempart/raw\t| rempart/baseline\t|")
	fmt.Fprintln(w, "|---\t|---\t|---\t|---\t|---\t|---\t|---\t|---\t|")
	for _, row := range rows {
		cell, value := map[string]string{}, map[string]float64{}
		for _, subject := range subjects {
			if v, ok := medianOf(runs, n, subject, row.of); ok && (subject != "raw" || row.hasRaw) {
				value[subject], cell[subject] = v, fmt.Sprintf(row.format, v)
			}
		}
		ratio := func(to string) string {
			if value["rempart"] == 0 || value[to] == 0 {
				return ""
			}
			return fmt.Sprintf("%.2f", value["rempart"]/value[to])
		}
		fmt.Fprintf(w, "| %s\t| %s\t| %s\t| %s\t| %s\t| %s\t| %s\t| %s\t|\n", row.name, cell["rempart"], cell["twin"], cell["raw"], cell["baseline"],
			ratio("twin"), ratio("raw"), ratio("baseline"))
	}
	w.Flush()
}
