// Lets `raftfold fuzz` run the Raft lab of MIT 6.5840. It needs Go 1.25. Copy this file beside raft.go, and run there:
//
//	go test -run TestFuzz -build raft.test
//	raftfold fuzz --tick-ms 25 -- ./raft.test -test.run TestFuzz
//
// Add --elections-only until part B works. In the report, node 1 is your server 0.
//
// Each life of a node runs in a synctest bubble, whose clock advances only on an event. The course's types move
// between packages from year to year, so this file reaches them by reflection.

//go:debug asynctimerchan=0
//go:debug randseednop=0

package raft

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"hash/crc32"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type fuzzObject = map[string]interface{}

type fuzzEvent struct {
	Type, Command, Snapshot string
	Node, From, Index       int
	Now, Seed               int64
	Peers                   []int
	Store                   fuzzDisk
	Message                 struct {
		Rpc         string `json:"rpc"`
		RpcId, Wire int
	}
}

type fuzzAnswer struct {
	Send      []fuzzObject `json:"send,omitempty"`
	Apply     []fuzzObject `json:"apply,omitempty"`
	Store     *fuzzDisk    `json:"store,omitempty"`
	Snapshots bool         `json:"snapshots,omitempty"`
}

type fuzzDisk struct{ State, Snapshot []byte }

// fuzzNode is one life of a node. Its two channels lead out of the bubble.
type fuzzNode struct {
	events  chan fuzzEvent
	answers chan fuzzAnswer

	id              int
	seed            int64
	raft, persister reflect.Value
	started, ended  chan struct{}
	saved           fuzzDisk

	mu     sync.Mutex
	calls  map[[2]int]chan []byte // by receiver and id
	answer fuzzAnswer
}

// fuzzWire holds the encoded messages of the current run, by sender and receiver. Only one node runs at a time.
// A message's id is its position on its link, so the order of the goroutines of a broadcast does not change it.
var fuzzWire = map[[2]int][][]byte{}

var fuzzOutput = flag.String("build", "", "write the program for raftfold fuzz to this file")

func TestFuzz(t *testing.T) {
	if *fuzzOutput != "" {
		fuzzBuild(t)
		return
	}
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	nodes := map[int]*fuzzNode{}
	for in.More() {
		var event fuzzEvent
		fuzzCheck(in.Decode(&event))
		if len(nodes) == 0 {
			os.Stdout = os.Stderr // for your debug output
			runtime.GOMAXPROCS(1) // so that most seeds repeat
		}
		if event.Type == "start" {
			if old := nodes[event.Node]; old != nil {
				old.ask(fuzzEvent{Type: "end"})
			}
			if event.Now == 0 && event.Node == 1 {
				fuzzWire = map[[2]int][][]byte{}
			}
			node := &fuzzNode{events: make(chan fuzzEvent), answers: make(chan fuzzAnswer)}
			nodes[event.Node] = node
			go synctest.Test(t, node.run)
		}
		fuzzCheck(out.Encode(nodes[event.Node].ask(event)))
	}
}

func (n *fuzzNode) ask(event fuzzEvent) fuzzAnswer {
	n.events <- event
	return <-n.answers
}

// run never returns: the clock of a crashed node just stops.
func (n *fuzzNode) run(*testing.T) {
	var epoch time.Time
	for event := range n.events {
		if event.Type == "start" {
			// The clocks differ, because a node may seed its timeouts with the time.
			epoch = time.Now().Add(time.Duration(event.Seed))
		}
		time.Sleep(time.Until(epoch.Add(time.Duration(event.Now) * time.Millisecond)))
		synctest.Wait()
		go n.handle(event)
		synctest.Wait()
		disk := fuzzDisk{fuzzField(n.persister, "raftstate").Bytes(), fuzzField(n.persister, "snapshot").Bytes()}
		if !bytes.Equal(disk.State, n.saved.State) || !bytes.Equal(disk.Snapshot, n.saved.Snapshot) {
			n.saved, n.answer.Store = disk, &disk
		}
		n.answers <- n.answer
		n.answer = fuzzAnswer{}
	}
}

func (n *fuzzNode) handle(event fuzzEvent) {
	if event.Type == "start" {
		n.start(event)
	}
	<-n.started
	switch event.Type {
	case "receive":
		n.receive(event)
	case "propose":
		fuzzInvoke(n.raft.MethodByName("Start"), event.Command)
	case "compact":
		fuzzInvoke(n.raft.MethodByName("Snapshot"), event.Index, []byte(event.Snapshot))
	case "end":
		close(n.ended)
	}
}

func (n *fuzzNode) start(event fuzzEvent) {
	rand.Seed(event.Seed)
	n.id, n.seed, n.calls = event.Node, event.Seed, map[[2]int]chan []byte{}
	n.started, n.ended = make(chan struct{}), make(chan struct{})
	_, n.answer.Snapshots = reflect.TypeOf(&Raft{}).MethodByName("Snapshot")
	signature := reflect.TypeOf(Make)

	peers := reflect.Zero(signature.In(0))
	for id := 1; id <= len(event.Peers)+1; id++ {
		end := reflect.New(peers.Type().Elem().Elem())
		requests := fuzzField(end, "ch")
		requests.Set(reflect.MakeChan(requests.Type(), 0))
		go n.forwardCalls(id, requests)
		peers = reflect.Append(peers, end)
	}

	n.saved, n.persister = event.Store, reflect.New(signature.In(2).Elem())
	fuzzField(n.persister, "raftstate").SetBytes(n.saved.State)
	fuzzField(n.persister, "snapshot").SetBytes(n.saved.Snapshot)
	if snapshot := string(n.saved.Snapshot); snapshot != "" {
		var index int64
		fmt.Sscanf(snapshot, "state%d", &index) // fuzz explains any other content
		n.apply(index, fuzzObject{"snapshot": snapshot})
	}

	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, signature.In(3).Elem()), 0)
	made := fuzzInvoke(reflect.ValueOf(Make), peers.Interface(), event.Node-1, n.persister.Interface(), applyCh.Interface())
	n.raft = reflect.ValueOf(made[0].Interface())
	close(n.started)
	go n.readApplied(applyCh)
}

func (n *fuzzNode) readApplied(applyCh reflect.Value) {
	for message, ok := applyCh.Recv(); ok; message, ok = applyCh.Recv() {
		get := message.FieldByName
		if valid := get("SnapshotValid"); valid.IsValid() && valid.Bool() {
			term, index, snapshot := get("SnapshotTerm"), get("SnapshotIndex"), get("Snapshot").Bytes()
			confirm := n.raft.MethodByName("CondInstallSnapshot") // in older skeletons
			if !confirm.IsValid() || fuzzInvoke(confirm, term.Interface(), index.Interface(), snapshot)[0].Bool() {
				n.apply(index.Int(), fuzzObject{"snapshot": string(snapshot)})
			}
		} else if get("CommandValid").Bool() {
			n.apply(get("CommandIndex").Int(), get("Command").Interface())
		}
	}
}

func (n *fuzzNode) apply(index int64, command interface{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answer.Apply = append(n.answer.Apply, fuzzObject{"index": index, "command": command})
}

// ---- RPCs ----

// forwardCalls takes the place of labrpc's network for one ClientEnd.
func (n *fuzzNode) forwardCalls(to int, requests reflect.Value) {
	<-n.started
	for {
		received, _ := requests.Recv()
		select {
		case <-n.ended:
			return
		default:
			request := reflect.New(received.Type())
			request.Elem().Set(received)
			go n.call(to, request)
		}
	}
}

func (n *fuzzNode) call(to int, request reflect.Value) {
	method := strings.TrimPrefix(fuzzField(request, "svcMeth").String(), "Raft.")
	encoded, response := fuzzField(request, "args").Bytes(), make(chan []byte, 1)
	n.mu.Lock()
	id := len(fuzzWire[[2]int{n.id, to}])
	n.calls[[2]int{to, id}] = response
	n.send(to, method, id, false, n.decodeArgs(method, encoded), encoded)
	n.mu.Unlock()
	// As in labrpc, a lost call may fail soon or after seconds.
	timeout := 250 * time.Millisecond << (crc32.ChecksumIEEE([]byte(fmt.Sprint(n.seed, to, id))) % 5)

	replyCh := fuzzField(request, "replyCh")
	result := reflect.New(replyCh.Type().Elem())
	select {
	case reply := <-response:
		fuzzField(result, "ok").SetBool(true)
		fuzzField(result, "reply").SetBytes(reply)
	case <-time.After(timeout):
	case <-n.ended:
	}
	n.mu.Lock()
	delete(n.calls, [2]int{to, id})
	n.mu.Unlock()
	replyCh.Send(result.Elem())
}

func (n *fuzzNode) receive(event fuzzEvent) {
	message := event.Message
	n.mu.Lock()
	wire, response := fuzzWire[[2]int{event.From, n.id}], n.calls[[2]int{event.From, message.RpcId}]
	n.mu.Unlock()
	if isReply := message.Wire != 0; isReply {
		select {
		case response <- wire[message.Wire-1]:
		default: // the call has already returned
		}
		return
	}
	handler := n.raft.MethodByName(message.Rpc)
	reply := reflect.New(handler.Type().In(1).Elem()).Interface()
	fuzzInvoke(handler, n.decodeArgs(message.Rpc, wire[message.RpcId]), reply)
	var buffer bytes.Buffer
	gob.NewEncoder(&buffer).Encode(reply) // labrpc ignores this error too
	n.mu.Lock()
	defer n.mu.Unlock()
	n.send(event.From, message.Rpc+"Reply", message.RpcId, true, reply, buffer.Bytes())
}

func (n *fuzzNode) decodeArgs(method string, encoded []byte) interface{} {
	handler := n.raft.MethodByName(method)
	if !handler.IsValid() {
		panic("Raft has no RPC handler named " + method)
	}
	args := reflect.New(handler.Type().In(0))
	fuzzCheck(gob.NewDecoder(bytes.NewReader(encoded)).DecodeValue(args))
	return args.Elem().Interface()
}

// send shows fuzz the fields of a message, and keeps its bytes for the receiver. The caller holds n.mu.
func (n *fuzzNode) send(to int, rpc string, id int, isReply bool, content interface{}, encoded []byte) {
	fields, err := json.Marshal(content)
	fuzzCheck(err)
	link := [2]int{n.id, to}
	fuzzWire[link] = append(fuzzWire[link], encoded)
	// A request of part A has no log position, and is recognized only if it has no unknown field.
	wire := ""
	if isReply {
		wire = fmt.Sprintf(`%s,"wire":%d`, fuzzVerdict(content), len(fuzzWire[link]))
	}
	message := fmt.Sprintf(`{"rpc":%q,%s,"rpcId":%d%s}`, rpc, fields[1:len(fields)-1], id, wire)
	message = strings.Replace(message, `",,"`, `","`, 1) // a struct without fields
	n.answer.Send = append(n.answer.Send, fuzzObject{"to": to, "message": json.RawMessage(message)})
}

// fuzzConstants has the name of each constant of the lab's own types. The build fills it.
var fuzzConstants = map[interface{}]string{}

var (
	fuzzConsent = regexp.MustCompile(`(?i)^(err|append|vote|entry|entries|log|reply|rpc|status|state|_)*(ok|success|matched|accept(ed)?|granted)$`)
	fuzzRefusal = regexp.MustCompile(`(?i:reject|refus|den[iy]|fail|(not|mis|un)_?match|conflict|inconsist|stale|out_?(of)?_?date|expire)|Old|(^|_)OLD`)
)

// fuzzVerdict returns the JSON field "success" for a reply that does not have it. The value comes from the reply's method
// FuzzSuccess, or from a field whose constants all say in their names whether they accept a request.
func fuzzVerdict(reply interface{}) string {
	if own, ok := reply.(interface{ FuzzSuccess() bool }); ok {
		return fmt.Sprintf(`,"success":%t`, own.FuzzSuccess())
	}
	fields, verdict := reflect.ValueOf(reply).Elem(), ""
	for i := 0; fields.Kind() == reflect.Struct && i < fields.NumField(); i++ {
		field := fields.Field(i)
		if field.Kind() == reflect.Bool {
			return ""
		}
		hasConsent, isClear := false, field.CanInterface()
		for value, name := range fuzzConstants {
			if reflect.TypeOf(value) == field.Type() {
				hasConsent = hasConsent || fuzzConsent.MatchString(name)
				isClear = isClear && (fuzzConsent.MatchString(name) || fuzzRefusal.MatchString(name))
			}
		}
		if hasConsent && isClear {
			verdict = fmt.Sprintf(`,"success":%t`, fuzzConsent.MatchString(fuzzConstants[field.Interface()]))
		}
	}
	return verdict
}

// ---- The build ----

// fuzzBuild compiles a copy of the lab that behaves in a bubble as it does in real time. Line numbers stay the same.
func fuzzBuild(t *testing.T) {
	rewrites := [][2]string{
		// Real timers fire slightly late, so after a sleep of 150 ms, `elapsed > 150 ms` holds.
		{`(\btime\.(?:Sleep|After|AfterFunc|NewTimer|NewTicker|Tick)|(?i:timer|ticker)\.Reset)\(([^)])`, "${1}(1000+${2}"},
		// A bubble's clock cannot advance while a goroutine waits for a real mutex.
		{`\bsync\.(?:RW)?Mutex\b`, "fuzzMutex"},
		{`(?s)^.*\n(?:import)?\s*"sync".*$`, "${0}\nvar _ sync.Locker\n"},
		// Annotations need the course's tester.
		{`\b(tester\.Annotate\w*)\(`, "fuzzIgnore(${1},"},
	}
	directory, copies := t.TempDir(), map[string]string{}
	names, err := filepath.Glob("*.go")
	fuzzCheck(err)
	for _, name := range names {
		source, err := os.ReadFile(name)
		fuzzCheck(err)
		if bytes.Contains(source, []byte("func fuzzBuild(")) {
			continue
		}
		for _, rewrite := range rewrites {
			source = regexp.MustCompile(rewrite[0]).ReplaceAll(source, []byte(rewrite[1]))
		}
		source = append(source, fuzzRegisterConstants(source)...)
		copies[name] = filepath.Join(directory, name)
		fuzzCheck(os.WriteFile(copies[name], source, 0600))
	}
	overlay, err := json.Marshal(fuzzObject{"Replace": copies})
	fuzzCheck(err)
	path := filepath.Join(directory, "overlay.json")
	fuzzCheck(os.WriteFile(path, overlay, 0600))
	output, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay", path, "-o", *fuzzOutput).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s\nTo build without the rewrites, run: go test -c -o %s", err, output, *fuzzOutput)
	}
}

// fuzzRegisterConstants returns the code that adds a file's constants of named types to fuzzConstants.
func fuzzRegisterConstants(source []byte) string {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	if err != nil || file.Name.Name != "raft" {
		return "" // the compiler reports a syntax error
	}
	code := ""
	for _, declaration := range file.Decls {
		group, ok := declaration.(*ast.GenDecl)
		isNamed := false
		for i := 0; ok && group.Tok == token.CONST && i < len(group.Specs); i++ {
			spec := group.Specs[i].(*ast.ValueSpec)
			// A constant without a value repeats the type of the previous one.
			if kind, _ := spec.Type.(*ast.Ident); len(spec.Values) > 0 {
				isNamed = kind != nil && types.Universe.Lookup(kind.Name) == nil
			}
			if name := spec.Names[0].Name; isNamed && name != "_" {
				code += fmt.Sprintf("\nfunc init() { fuzzConstants[%s] = %q }", name, name)
			}
		}
	}
	return code
}

type fuzzMutex struct {
	sync.RWMutex
	holder atomic.Uintptr // where it was last locked
}

func (m *fuzzMutex) Lock()  { m.fuzzAcquire(m.TryLock) }
func (m *fuzzMutex) RLock() { m.fuzzAcquire(m.TryRLock) }

func (m *fuzzMutex) fuzzAcquire(try func() bool) {
	for tries, waited := 0, time.Duration(0); !try(); tries++ {
		if tries < 100 {
			runtime.Gosched() // most holders release the lock as soon as they run
		} else if waited < 20*time.Second {
			// Hundreds of goroutines pile up in a deadlock, so they poll less often after a second.
			pause := time.Millisecond + waited.Truncate(time.Second)/20
			time.Sleep(pause)
			waited += pause
		} else {
			holder, _ := runtime.CallersFrames([]uintptr{m.holder.Load()}).Next()
			panic(fmt.Sprintf("deadlock: the mutex locked at %s:%d was held for 20 s. "+
				"Look for a missing Unlock, a second Lock, or a channel or RPC under the lock.", holder.File, holder.Line))
		}
	}
	var caller [1]uintptr
	runtime.Callers(3, caller[:])
	m.holder.Store(caller[0])
}

func fuzzIgnore(...interface{}) {}

// ---- Reflection ----

// fuzzField returns a field of the struct at pointer, writable even if it is unexported.
func fuzzField(pointer reflect.Value, name string) reflect.Value {
	field := pointer.Elem().FieldByName(name)
	if !field.IsValid() {
		panic(fmt.Sprintf("%v has no field %s. Use the course's labrpc.go and persister.go.", pointer.Type(), name))
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

func fuzzInvoke(function reflect.Value, args ...interface{}) []reflect.Value {
	values := make([]reflect.Value, len(args))
	for i, arg := range args {
		values[i] = reflect.ValueOf(arg)
	}
	return function.Call(values)
}

func fuzzCheck(err error) {
	if err != nil {
		panic(err)
	}
}
