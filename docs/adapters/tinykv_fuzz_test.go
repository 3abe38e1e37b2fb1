// Lets `raftfold fuzz` run a TinyKV solution, from part 2AA on. Copy this file into raft/, then run:
//
//	go test -c -o raft.test ./raft
//	raftfold fuzz -- ./raft.test -test.run TestFuzz
//
// Add --elections-only until part 2AB works. Restarts begin with part 2AC, and snapshots with part 2C.

package raft

import (
	"encoding/json"
	"math/rand"
	"os"
	"testing"

	pb "github.com/pingcap-incubator/tinykv/proto/pkg/eraftpb"
)

type fuzzObject = map[string]interface{}

type fuzzEvent struct {
	Type, Command, Snapshot string
	Node, Index             uint64
	Peers                   []uint64
	Seed                    int64
	Store                   fuzzDisk
	Message                 pb.Message
}

type fuzzAnswer struct {
	Send      []fuzzObject `json:"send,omitempty"`
	Apply     []fuzzObject `json:"apply,omitempty"`
	Store     *fuzzDisk    `json:"store,omitempty"`
	Snapshots bool         `json:"snapshots,omitempty"`
}

type fuzzDisk struct {
	State    pb.HardState
	Snapshot pb.Snapshot
	Entries  []pb.Entry
}

type fuzzNode struct {
	raft    *Raft
	raw     *RawNode // nil before part 2AC
	storage *MemoryStorage
	voters  []uint64
	answer  fuzzAnswer
}

func TestFuzz(t *testing.T) {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	nodes := map[uint64]*fuzzNode{}
	for {
		var event fuzzEvent
		if in.Decode(&event) != nil {
			return
		}
		os.Stdout = os.Stderr // for your debug output
		if event.Type == "start" {
			nodes[event.Node] = fuzzStart(event)
		}
		node := nodes[event.Node]
		if node.raw == nil {
			node.stepRaft(event)
		} else {
			node.stepRawNode(event)
		}
		fuzzCheck(out.Encode(node.answer))
		node.answer = fuzzAnswer{}
	}
}

func fuzzStart(event fuzzEvent) *fuzzNode {
	rand.Seed(event.Seed)
	n := &fuzzNode{storage: NewMemoryStorage(), voters: append(event.Peers, event.Node)}
	config := newTestConfig(event.Node, n.voters, 10, 2, n.storage)
	if snapshot := event.Store.Snapshot; !IsEmptySnap(&snapshot) {
		n.restore(snapshot)
		// As in the real store, the voters now come from the storage.
		config.peers, config.Applied = nil, snapshot.Metadata.Index
	}
	fuzzCheck(n.storage.SetHardState(event.Store.State))
	fuzzCheck(n.storage.Append(event.Store.Entries))
	raw, err := NewRawNode(config)
	fuzzCheck(err)
	if n.raw = raw; raw == nil {
		n.raft = newRaft(config)
	} else {
		n.answer.Snapshots = fuzzHandlesSnapshots()
	}
	return n
}

// fuzzHandlesSnapshots reports whether part 2C is written.
func fuzzHandlesSnapshots() bool {
	voters := []uint64{1, 2}
	r := newRaft(newTestConfig(1, voters, 10, 2, NewMemoryStorage()))
	metadata := &pb.SnapshotMetadata{Index: 5, Term: 1, ConfState: &pb.ConfState{Nodes: voters}}
	r.Step(pb.Message{MsgType: pb.MessageType_MsgSnapshot, From: 2, To: 1, Term: 1, Snapshot: &pb.Snapshot{Metadata: metadata}})
	return r.RaftLog.LastIndex() > 0 || r.RaftLog.committed > 0
}

// stepRaft drives the node as the tests of parts 2AA and 2AB do.
func (n *fuzzNode) stepRaft(event fuzzEvent) {
	r := n.raft
	switch event.Type {
	case "tick":
		r.tick()
	case "receive":
		r.Step(event.Message)
	case "propose":
		entries := []*pb.Entry{{Data: []byte(event.Command)}}
		r.Step(pb.Message{MsgType: pb.MessageType_MsgPropose, From: r.id, To: r.id, Entries: entries})
	}
	n.send(r.msgs)
	r.msgs = nil
	if l := r.RaftLog; l != nil && l.committed > l.applied {
		fuzzCheck(n.storage.Append(l.unstableEntries()))
		n.apply(l.nextEnts())
		l.applied = l.committed
	}
}

func (n *fuzzNode) stepRawNode(event fuzzEvent) {
	switch event.Type {
	case "tick":
		n.raw.Tick()
	case "receive":
		n.raw.Step(event.Message)
	case "propose":
		n.raw.Propose([]byte(event.Command))
	case "compact":
		// CreateSnapshot changes the metadata in place, and the node may still refer to it.
		n.storage.snapshot.Metadata = &pb.SnapshotMetadata{}
		_, err := n.storage.CreateSnapshot(event.Index, &pb.ConfState{Nodes: n.voters}, []byte(event.Snapshot))
		fuzzCheck(err)
		fuzzCheck(n.storage.Compact(event.Index))
	}
	// The real store compacts while it handles a Ready, so Advance always follows.
	if event.Type != "compact" && !n.raw.HasReady() {
		return
	}
	ready := n.raw.Ready()
	if !IsEmptySnap(&ready.Snapshot) {
		n.restore(ready.Snapshot)
	}
	if !IsEmptyHardState(ready.HardState) {
		fuzzCheck(n.storage.SetHardState(ready.HardState))
	}
	fuzzCheck(n.storage.Append(ready.Entries))
	n.answer.Store = &fuzzDisk{n.storage.hardState, n.storage.snapshot, n.storage.ents[1:]}
	n.send(ready.Messages)
	n.apply(ready.CommittedEntries)
	n.raw.Advance(ready)
}

func (n *fuzzNode) send(messages []pb.Message) {
	for _, message := range messages {
		// Advance may change the entries that the message points to.
		encoded, err := json.Marshal(message)
		fuzzCheck(err)
		n.answer.Send = append(n.answer.Send, fuzzObject{"to": message.To, "message": json.RawMessage(encoded)})
	}
}

func (n *fuzzNode) apply(entries []pb.Entry) {
	for _, entry := range entries {
		n.answer.Apply = append(n.answer.Apply, fuzzObject{"index": entry.Index, "command": string(entry.Data)})
	}
}

func (n *fuzzNode) restore(snapshot pb.Snapshot) {
	n.storage.ApplySnapshot(snapshot) // refuses only an outdated snapshot, which fuzz explains
	command := fuzzObject{"snapshot": string(snapshot.Data)}
	n.answer.Apply = append(n.answer.Apply, fuzzObject{"index": snapshot.Metadata.Index, "command": command})
}

func fuzzCheck(err error) {
	if err != nil {
		panic(err)
	}
}
