// Judges histories with Porcupine, for `squall bench checkers --vs porcupine`.
//
// A line is an operation: key, call, return, function, argument, answer, with tabs between. The output is the verdict,
// the seconds of the check, and those of reading the file.
package main

import (
	"bufio"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

// Operations on one object each: Porcupine calls this a partition.
func byKey(all [][]porcupine.Operation) func([]porcupine.Operation) [][]porcupine.Operation {
	return func([]porcupine.Operation) [][]porcupine.Operation { return all }
}

// The number in a cell, if it has one.
func number(text string) int64 {
	if text == "" || text[0] > '9' {
		return none
	}
	return whole(text)
}

func whole(text string) int64 {
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		fail(err)
	}
	return number
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// Takes at most half of the memory that is free now: this machine has other work. Whoever needs more ends by itself, and
// before any other program if the system has to choose.
func modest() {
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0o600)
	text, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		fail(err)
	}
	_, rest, _ := strings.Cut(string(text), "MemAvailable:")
	half := whole(strings.Fields(rest)[0]) * 1024 / 2
	limit := syscall.Rlimit{Cur: uint64(half), Max: uint64(half)}
	if err := syscall.Setrlimit(syscall.RLIMIT_DATA, &limit); err != nil {
		fail(err)
	}
	// Near the limit it tidies up more often.
	debug.SetMemoryLimit(half / 10 * 9)
}

func main() {
	modest()
	model, initial, name, limit := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	opened := time.Now()
	file, err := os.Open(name)
	if err != nil {
		fail(err)
	}
	keys := map[string]int{}
	all := [][]porcupine.Operation{}
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, 1<<26)
	for lines.Scan() {
		cell := strings.Split(lines.Text(), "\t")
		op := porcupine.Operation{Call: whole(cell[1]), Return: whole(cell[2])}
		input := &call{f: cell[3], argument: cell[4], text: cell[5], open: op.Return == math.MaxInt64}
		if model != "strings" {
			first, second, _ := strings.Cut(cell[4], " ")
			input.first, input.second, input.answer = number(first), number(second), number(cell[5])
		}
		if model == "map" {
			input.key, cell[0] = number(cell[0]), ""
		}
		op.Input = input
		at, known := keys[cell[0]]
		if !known {
			at = len(all)
			keys[cell[0]] = at
			all = append(all, nil)
		}
		all[at] = append(all[at], op)
	}
	if err := lines.Err(); err != nil {
		fail(err)
	}
	spec := named(model, number(initial))
	spec.Partition = byKey(all)
	begun := time.Now()
	answer := porcupine.CheckOperationsTimeout(spec, nil, time.Duration(whole(limit))*time.Second)
	fmt.Printf("%s %.6f %.6f\n", answer, time.Since(begun).Seconds(), begun.Sub(opened).Seconds())
}
