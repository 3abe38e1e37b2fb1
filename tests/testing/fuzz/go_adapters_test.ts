/** The adapters for the courses are formatted, and pass `go vet` beside declarations of what they use. */
import { assertEquals, assertMatch } from "@std/assert";
import { dirname } from "node:path";
import { MessageReader } from "../../../effects/testing/fuzz/messages.ts";
import { ROOT } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { RELEASE, runsReleaseTests, tieredTest } from "../../support/tiers.ts";
import { runProcess } from "../../support/process.ts";

const version = runsReleaseTests
  ? await Promise.try(() => new Deno.Command("go", { args: ["version"] }).output()).catch(() => null)
  : null;
const hasGo = Number(/go1\.(\d+)/.exec(new TextDecoder().decode(version?.stdout))?.[1]) >= 25;
if (runsReleaseTests && !hasGo) console.warn("SKIPPED: the adapters for the courses, without Go 1.25.");

const MODULE = "github.com/pingcap-incubator/tinykv";

const DECLARATIONS: Readonly<Record<string, string>> = {
  // The courses state old versions, which limit the language.
  "go.mod": `module ${MODULE}\ngo 1.13`,
  "mit/raft.go": "package raft; type Raft struct{}; func Make() {}\n" +
    "type Code int; const (Rejected Code = iota; Matched); type Mood int; const (OK Mood = iota; Duplicate)",
  "mit/lock_test.go": `package raft; import ("fmt"; "testing"; "testing/synctest")
    func leak(mu *fuzzMutex) { mu.Lock() }
    func TestHeartbeat(*testing.T) {
      var n fuzzNode
      n.send(2, "AppendEntries", 0, false, struct{ Term, LeaderId int }{7, 0}, nil)
      fmt.Printf("%s\\n", n.answer.Send[0]["message"])
    }
    func TestVerdict(*testing.T) {
      fmt.Println("verdicts", fuzzVerdict(&struct{ Err Code }{Matched}), fuzzVerdict(&struct{ Err Code }{}),
        fuzzVerdict(&struct{ Err Mood }{}) == "")
    }
    func TestLock(t *testing.T) { synctest.Test(t, func(*testing.T) { var mu fuzzMutex; leak(&mu); mu.Lock() }) }`,
  "proto/pkg/eraftpb/types.go": `package eraftpb
    type MessageType int
    const (
      MessageType_MsgHup MessageType = iota; MessageType_MsgPropose; MessageType_MsgSnapshot; MessageType_MsgTimeoutNow
      MessageType_MsgAppend; MessageType_MsgAppendResponse; MessageType_MsgHeartbeat; MessageType_MsgHeartbeatResponse
      MessageType_MsgRequestVote; MessageType_MsgRequestVoteResponse
    )
    type HardState struct{}
    type ConfState struct{ Nodes []uint64 }
    type Entry struct{ Index, Term uint64; Data []byte }
    type SnapshotMetadata struct{ Index, Term uint64; ConfState *ConfState }
    type Snapshot struct{ Data []byte; Metadata *SnapshotMetadata }
    type Message struct {
      MsgType MessageType; From, To, Term, Index, LogTerm uint64; Entries []*Entry; Snapshot *Snapshot; Reject bool
    }`,
  "tinykv/raft.go": `package raft
    import . "${MODULE}/proto/pkg/eraftpb"
    type config struct{ peers []uint64; Applied uint64 }
    type log struct{ committed, applied uint64; LastIndex func() uint64; unstableEntries, nextEnts func() []Entry }
    type ready struct{ HardState; Snapshot; Entries, CommittedEntries []Entry; Messages []Message }
    type Raft struct {
      id uint64; RaftLog *log; msgs []Message; tick func(); Step func(Message); becomeFollower func(uint64, uint64)
    }
    const None = 0
    var newTestRaft func(uint64, []uint64, int, int, *MemoryStorage) *Raft
    type RawNode struct {
      Tick func(); Step func(Message); Propose func([]byte)
      HasReady func() bool; Ready func() ready; Advance func(ready)
    }
    type MemoryStorage struct {
      hardState HardState; snapshot Snapshot; ents []Entry
      SetHardState func(HardState) error; Append func([]Entry) error; ApplySnapshot func(Snapshot) error
      CreateSnapshot func(uint64, *ConfState, []byte) (Snapshot, error); Compact func(uint64) error
    }
    var NewMemoryStorage func() *MemoryStorage
    var newTestConfig func(uint64, []uint64, int, int, *MemoryStorage) *config
    var newRaft func(*config) *Raft
    var NewRawNode func(*config) (*RawNode, error)
    var IsEmptySnap func(*Snapshot) bool
    var IsEmptyHardState func(HardState) bool`,
};

async function checkAdapters(): Promise<void> {
  const cwd = tempDirectory();
  for (const [path, text] of Object.entries(DECLARATIONS)) {
    await Deno.mkdir(dirname(`${cwd}/${path}`), { recursive: true });
    await Deno.writeTextFile(`${cwd}/${path}`, `${text}\n`);
  }
  for (const course of ["mit", "tinykv"]) {
    await Deno.copyFile(`${ROOT}/docs/adapters/${course}_fuzz_test.go`, `${cwd}/${course}/fuzz_test.go`);
  }
  await Deno.copyFile(`${ROOT}/docs/adapters/tinykv_probe_test.go`, `${cwd}/tinykv/probe_test.go`);
  for (const [program, ...args] of [["gofmt", "-d", `${ROOT}/docs/adapters`], ["go", "vet", "./..."]]) {
    const { code, stderr, stdout } = await runProcess(program, args, { cwd, env: { CGO_ENABLED: "0" } });
    assertEquals([stdout + stderr, code], ["", 0]);
  }
  const options = { cwd: `${cwd}/mit`, env: { CGO_ENABLED: "0" } };
  assertEquals((await runProcess("go", ["test", "-run", "TestFuzz", "-build", "raft.test"], options)).code, 0);
  const { stdout } = await runProcess(`${cwd}/mit/raft.test`, ["-test.run", "Heartbeat|Verdict|Lock"], options)
    .then(({ stderr, stdout }) => ({ stdout: stdout + stderr }));
  assertMatch(stdout, /verdicts ,"success":true ,"success":false true/);
  assertEquals(new MessageReader().leaderTermIn(`{"from":1,"to":2,"body":${stdout.split("\n")[0]}}`), 7);
  assertMatch(stdout, /deadlock: the mutex locked at .*lock_test\.go:2 /);
}

tieredTest("the Go adapters are formatted and vetted, show bare heartbeats and verdicts, and locate a deadlock", {
  ...RELEASE,
  ignore: !hasGo,
}, checkAdapters);
