package squall

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
)

// A request has the keys of all messages from squall.
type request struct {
	Type        string
	Process, ID int64
	// hello
	Options map[string]Value
	Nodes   []Node
	// open
	Node, Host, Bind string
	Port             int
	// invoke
	On, F      string
	Key, Value Value
	ReadOnly   bool `json:"read_only"`
	// generate
	Seed          int64
	Worker, Index int
	Only          []string
	// history and evaluate
	Operations History
	Name       string
	// step
	State     Value
	Operation *Op
}

type message map[string]any

var (
	writing sync.Mutex
	output  *os.File
)

func send(m message) {
	line, err := json.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("an answer is not JSON: %v", err))
	}
	writing.Lock()
	defer writing.Unlock()
	if output == nil {
		panic("assertions work only in a client, after Main was called")
	}
	if _, err := output.Write(append(line, '\n')); err != nil {
		os.Exit(0)
	}
}

// reportPanic ends the run as a bug of the test. It must be deferred.
func reportPanic() {
	if cause := recover(); cause != nil {
		send(message{"type": "error", "error": cut(fmt.Sprintf("panic: %v\n\n%s", cause, debug.Stack()), 10_000)})
	}
}

// Main serves squall's requests, and exits when its input ends. What the program prints goes to the client's log.
func (w *Workload[C]) Main() {
	writing.Lock()
	output = takeOutput()
	writing.Unlock()
	processes := map[int64]*process[C]{}
	for input := json.NewDecoder(os.Stdin); ; {
		var line json.RawMessage
		if err := input.Decode(&line); errors.Is(err, io.EOF) {
			os.Exit(0)
		} else if err != nil {
			fmt.Fprintln(os.Stderr, "cannot read squall's request:", err)
			os.Exit(1)
		}
		w.dispatch(line, processes)
	}
}

// dispatch passes a request to its process, or answers it. Unknown messages are ignored.
func (w *Workload[C]) dispatch(line []byte, processes map[int64]*process[C]) {
	defer reportPanic()
	var r request
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber()
	err := decoder.Decode(&r)
	var serve func()
	answer := func(value any) { send(message{"type": OK, "process": r.Process, "id": r.ID, "value": value}) }
	switch r.Type {
	case "hello":
		serve = func() { hello = r; send(w.greeting()) }
	case "generate":
		serve = func() { answer(w.generate(r)) }
	case "init", "step":
		serve = func() { answer(w.model.statesAfter(r)) }
	case "open", "setup", "invoke", "history", "evaluate", "close":
		serve = func() { w.pass(r, processes) }
	default:
		return
	}
	if err != nil {
		panic(fmt.Sprintf("cannot read squall's request: %v", err))
	}
	serve()
}

func (w *Workload[C]) pass(r request, processes map[int64]*process[C]) {
	if r.Type == "open" {
		processes[r.Process] = newProcess(w)
	}
	if p := processes[r.Process]; p != nil {
		p.take(r)
	}
	if r.Type == "close" {
		delete(processes, r.Process)
	}
}

func (w *Workload[C]) greeting() message {
	answer := message{"type": "hello", "protocol": 1, "client": filepath.Base(os.Args[0]), "supports": names(w.handlers)}
	if len(w.operations)+len(w.eventually)+len(w.final) > 0 || w.model != nil {
		answer["own"] = message{
			"operations": names(w.operations), "eventually": names(w.eventually), "final": names(w.final),
			"model": w.model != nil,
		}
	}
	return answer
}
