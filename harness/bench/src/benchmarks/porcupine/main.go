// Judges histories with Porcupine, for `squall bench checkers --vs porcupine`.
//
// A line is an operation: key, call, return, function, argument, answer, with tabs between. Time counts from the
// first call of the checker to its answer; reading does not count.
package main

import (
	"bufio"
	"fmt"
	"hash/fnv"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

type asked struct {
	f, value string
}

// Operations on one object each: Porcupine calls this a partition.
func byKey(all [][]porcupine.Operation) func([]porcupine.Operation) [][]porcupine.Operation {
	return func([]porcupine.Operation) [][]porcupine.Operation { return all }
}

// A register of numbers: read, write, cas. A cas that did not match is left out before.
func register(state, input, output interface{}) (bool, interface{}) {
	held, op := state.(int64), input.(number)
	switch op.f {
	case 'r':
		return held == output.(int64), held
	case 'w':
		return true, op.first
	default:
		return held == op.first, op.second
	}
}

type number struct {
	f             byte
	first, second int64
}

// Strings: get, put, append.
func text(state, input, output interface{}) (bool, interface{}) {
	held, op := state.(string), input.(asked)
	switch op.f {
	case "get":
		return held == output.(string), held
	case "put":
		return true, op.value
	default:
		return true, held + op.value
	}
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
	model, name, limit := os.Args[1], os.Args[2], os.Args[3]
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
		if model == "strings" {
			op.Input, op.Output = asked{cell[3], cell[4]}, cell[5]
		} else {
			input := number{f: cell[3][0]}
			first, second, pair := strings.Cut(cell[4], " ")
			if first != "" {
				input.first = whole(first)
			}
			if pair {
				input.second = whole(second)
			}
			op.Input, op.Output = input, int64(0)
			if cell[5] != "" {
				op.Output = whole(cell[5])
			}
		}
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
	spec := porcupine.Model{Partition: byKey(all), Step: register}
	spec.Init = func() interface{} { return int64(0) }
	spec.Hash = func(state interface{}) uint64 { return uint64(state.(int64)) }
	if model == "strings" {
		spec.Init, spec.Step = func() interface{} { return "" }, text
		spec.Hash = func(state interface{}) uint64 {
			hash := fnv.New64a()
			hash.Write([]byte(state.(string)))
			return hash.Sum64()
		}
	}
	begun := time.Now()
	answer := porcupine.CheckOperationsTimeout(spec, nil, time.Duration(whole(limit))*time.Second)
	fmt.Printf("%s %.6f\n", answer, time.Since(begun).Seconds())
}
