package main

import (
	"fmt"
	"math"
	"slices"
	"time"
)

type figure struct {
	Name  string
	Value float64
}

// These figures must be 0. They are summed over the runs, since a median would hide one bad run.
var faults = []string{"lost", "repeated", "disordered", "deaths", "gap_errors", "dns_failed"}

// runs has the figures of each run of one system, always in the same order.
type runs [][]figure

func (r runs) sorted(index int) (values []float64) {
	for _, figures := range r {
		values = append(values, figures[index].Value)
	}
	slices.Sort(values)
	return values
}

func (r runs) summary(index int) (result float64) {
	values := r.sorted(index)
	if !slices.Contains(faults, r[0][index].Name) {
		return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
	}
	for _, value := range values {
		result += value
	}
	return result
}

func (r runs) hasFault() bool {
	return slices.ContainsFunc(slices.Concat(r...), func(f figure) bool {
		return f.Value != 0 && slices.Contains(faults, f.Name)
	})
}

func printRow(r row, results map[string]runs) {
	for _, system := range r.systems() {
		all := results[system]
		fmt.Printf("%-21s %-9s", r.name, system)
		for index, f := range all[0] {
			fmt.Printf(" %s=%s", f.Name, rounded(all.summary(index)))
			if values := all.sorted(index); index == 0 && len(all) > 1 {
				fmt.Printf(" (%s to %s)", rounded(values[0]), rounded(values[len(values)-1]))
			}
		}
		fmt.Println()
	}
	if ours, theirs := results["grapevine"], results[r.peer]; ours != nil && theirs != nil {
		fmt.Printf("%-21s %-9s %s=%.2f\n", r.name, "share", ours[0][0].Name,
			ours.summary(0)/theirs.summary(0))
	}
}

func rounded(value float64) string {
	if math.Abs(value) >= 100 {
		return fmt.Sprintf("%.0f", value)
	}
	return fmt.Sprintf("%.3g", value)
}

func percentileMs(times []time.Duration, percent int) float64 {
	slices.Sort(times)
	return times[min(len(times)*percent/100, len(times)-1)].Seconds() * 1e3
}
