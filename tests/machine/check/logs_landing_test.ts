// `checkMachine` with the logs of real hosts, and the advice that leads to it.
import { assert, assertEquals, assertGreater, assertMatch, assertThrows } from "@std/assert";
import type { HostMachine } from "../../../effects/host/mod.ts";
import { checkLog, checkMachine, recordLog } from "../../../effects/logs/public.ts";
import { run as runCommand } from "../../cli/replay/command_line.ts";
import { saved } from "../../logs/recorded_runs.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { HostCluster, TEXT_MACHINE, type TextOptions } from "../../host/host_cluster.ts";
import { captureWarnings } from "../../host/sole_host.ts";
import { jsonOf } from "./machines.ts";

type Machine = HostMachine<string, string, number>;

const CHANGED: Machine = { initial: "", apply: (text, command) => [text + command.replace("e", "E"), 0] };

/** Runs three voters. Each letter of `script` is a command, except that `!` restarts them all, and `+` adds node 4. */
async function run(script: string, optionsFor: (id: number) => TextOptions, suffix = ""): Promise<void> {
  await using cluster = new HostCluster([1, 2, 3], optionsFor);
  for (const action of `!${script}`) {
    const leader = cluster.leader()!;
    if (action === "!") {
      const ids = new Set([1, 2, 3, ...cluster.running.keys()]);
      for (const id of ids) cluster.crash(id);
      for (const id of ids) await cluster.start(id);
      await cluster.clock.advance(4_000);
    } else if (action === "+") {
      await cluster.start(4);
      right(await cluster.until(leader.changeMembers({ addLearners: [4] })));
    } else right(await cluster.until(leader.propose(action + suffix)));
    await cluster.clock.advance(150);
  }
}

async function record(script: string, options: TextOptions = {}, numbered = true): Promise<readonly string[]> {
  const { lines, step } = recordLog({ numbered });
  await run(script, () => ({ step, snapshotEvery: 3, ...options }));
  return lines;
}

function errorOf(machine: Machine, log: Iterable<string>): string {
  return assertThrows(() => checkMachine(machine, { log }), Error).message;
}

for (const numbered of [true, false]) {
  Deno.test(`a log ${numbered ? "with" : "without"} numbers tests a machine across restarts and a new member`, async () => {
    const log = await record("abc!de+fg!hi", {}, numbered);
    const text = log.join("\n");
    for (const form of [log, text, new TextEncoder().encode(text)]) {
      const { commands, snapshots, state } = checkMachine(TEXT_MACHINE, { log: form });
      assertEquals([state, commands], ["abcdefghi", 9]);
      assertGreater(snapshots, 8);
    }
    assertMatch(
      errorOf(CHANGED, log),
      /state is "abcdE\w*" with this machine, and "abcde\w*" in the snapshot that node \d had at entry \d+.*apply has changed/s,
    );
  });
}

Deno.test("the files of separate processes test a machine, together and alone", async () => {
  const files: string[][] = [[], [], []];
  const optionsFor = (id: number) => ({
    step: recordLog({ numbered: true, write: (line) => files[id - 1].push(line) }).step,
    snapshotEvery: 3,
  });
  await run("abc!defg", optionsFor);
  for (const log of [files.flat(), ...files]) {
    assertEquals(checkMachine(TEXT_MACHINE, { log }).state, "abcdefg");
    assertMatch(errorOf(CHANGED, log), /apply has changed/);
  }
});

Deno.test("a short run has no snapshot, so checkMachine warns that a changed apply would pass", async () => {
  const log = await record("abcde", { snapshotEvery: Infinity });
  using warnings = captureWarnings();
  assertEquals(checkMachine(CHANGED, { log }), { state: "abcdE", commands: 5, restores: 6, snapshots: 0 });
  assertMatch(warnings.join(), /no snapshot.*snapshotEvery/);
});

Deno.test("the machine gets the indexes of the log", async () => {
  const machine: Machine = { initial: "", apply: (text, command, index) => [`${text}${command}${index}`, 0] };
  assertMatch(checkMachine(machine, { log: await record("ab!cd", { machine }) }).state, /^a2b3c5d6$/);
});

Deno.test("a log shows that its replicas have diverged, even to the corrected machine", async () => {
  const { lines, step } = recordLog();
  // With other replies, the guard would stop the node before the run ends.
  const silent: Machine = {
    initial: "",
    apply: (text, command, index) => TEXT_MACHINE.apply(text, command.replace("e", "E"), index),
  };
  await run("abcdefg", (id) => ({ step, snapshotEvery: 3, machine: id === 2 ? silent : TEXT_MACHINE }));
  assertMatch(errorOf(TEXT_MACHINE, lines), /replicas had diverged, because the snapshots of nodes 2 and [13] differ/);
});

Deno.test("a changed apply shows in private fields, and a changed codec must read the old snapshots", async () => {
  class Text {
    readonly #text: string;
    constructor(text: string) {
      this.#text = text;
    }
    read = (): string => this.#text;
  }
  const hidden = ({ apply }: Machine): HostMachine<Text, string, number> => ({
    initial: new Text(""),
    apply: (text, command, index) => [new Text(apply(text.read(), command, index)[0]), 0],
    stateCodec: jsonOf((text) => text.read(), (text) => new Text(text)),
  });
  const log = await record("abcdefg");
  checkMachine(hidden(TEXT_MACHINE), { log });
  assertThrows(() => checkMachine(hidden(CHANGED), { log }), Error, 'snapshot is "abcdE');
  const stateCodec = jsonOf<string>((text) => ({ v2: text }), ({ v2 }) => v2.trim());
  assertMatch(errorOf({ ...TEXT_MACHINE, stateCodec }, log), /no longer reads the snapshots/);
});

Deno.test("a log that has lost its beginning or its middle resumes at a snapshot", async () => {
  // Long commands make the recorder repeat its states, and the machine keeps only their first letters.
  const shortened = ({ apply }: Machine): Machine => ({
    initial: "",
    apply: (text, command, index) => apply(text, command[0], index),
  });
  const [machine, changed] = [shortened(TEXT_MACHINE), shortened(CHANGED)];
  const { lines, step } = recordLog({ numbered: true });
  const script = `${"a".repeat(110)}eeee`;
  await run(script, () => ({ step, machine, snapshotEvery: 2 }), "-".repeat(10_000));
  const part = (from: number, to: number) => lines.slice(from * lines.length, to * lines.length);
  for (const log of [part(0.5, 1), [...part(0, 0.1), ...part(0.5, 1)]]) {
    const { commands, snapshots, state } = checkMachine(machine, { log });
    assertEquals(state, script);
    assert(commands < 90 && snapshots > 0, `${commands} commands, ${snapshots} snapshots`);
    assertMatch(errorOf(changed, log), /apply has changed/);
  }
  assertMatch(errorOf(machine, lines.slice(-5)), /^checkMachine cannot use this log/);
});

Deno.test("each run of a log starts from the initial state", async () => {
  for (const isShared of [true, false]) {
    const log: string[] = [];
    const recorder = () => recordLog({ numbered: true, write: (line) => log.push(line) }).step;
    const shared = recorder();
    for (const script of ["abcd", "efghi"]) {
      log.push(`raftfold: test ${script}`);
      const step = isShared ? shared : recorder();
      await run(script, () => ({ step, snapshotEvery: 3 }));
    }
    const { commands, state } = checkMachine(TEXT_MACHINE, { log });
    assertEquals([state, commands], ["efghi", 9]);
    assertMatch(errorOf(CHANGED, log), /entry \d+ of run 2/);
  }
});

Deno.test("checkMachine skips an entry that was never committed", async () => {
  const { lines, step } = recordLog();
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { step, snapshotEvery: 1 });
  right(await cluster.until(cluster.host(1).propose("a")));
  cluster.isolated.add(1);
  void cluster.host(1).propose("b");
  await cluster.clock.advance(10);
  assertEquals(checkMachine(TEXT_MACHINE, { log: lines }).state, "a");
});

Deno.test("a log without a usable command is refused with the reason", async () => {
  assertMatch(errorOf(TEXT_MACHINE, await record("")), /cannot use this log: it has no committed command/);
  assertMatch(
    errorOf(TEXT_MACHINE, ["msg_type:MsgHeartbeat to:2 from:1 term:4"]),
    /cannot use this log: it has no header/,
  );
  assertMatch(errorOf(TEXT_MACHINE, "logs/node-1.jsonl"), /a path, read the file/);
  const { lines, step } = recordLog();
  for (const script of ["a", "b"]) await run(script, () => ({ step }));
  assertMatch(errorOf(TEXT_MACHINE, lines), /commits another entry at index 2.*raftfold: test NAME/);
});

for (const script of ["ab", "!ab", "a!"]) {
  Deno.test(`the advice names checkMachine if only the digests of "${script}" differ`, async () => {
    const log: string[] = [];
    const { step } = recordLog({ numbered: true, write: (line) => log.push(line) });
    let starts = 0;
    await run(script, (id) => {
      // In the last script, the nodes agree until they restart.
      const digest = script === "a!" ? Number(starts++ >= 3) : id;
      const apply: Machine["apply"] = (text, command, index) => {
        log.push(`raftfold: applied ${id} ${index} ${command}${digest}`);
        return [text, 0];
      };
      return { step, machine: { initial: "", apply } };
    });
    assertMatch(right(checkLog(log)).violations[0].cause ?? "", /state machines differ.*checkMachine/);
    if (script !== "ab") return; // shrinking is slow, and decides in the same way
    const { out } = await runCommand(
      "shrink",
      saved(new Map([["raft.log", log.join("\n")]])),
      "--tries",
      "20",
      "--out",
      `${tempDirectory()}/small`,
    );
    assertMatch(out, /^Next: .*state machine.*checkMachine/m);
  });
}

Deno.test("replay does not blame the machine if a host applies an entry that is later replaced", async () => {
  const log: string[] = [];
  const { step } = recordLog({ write: (line) => log.push(line) });
  await using cluster = await HostCluster.ledBy1([1, 2, 3], { step });
  cluster.isolated.add(1);
  void cluster.host(1).propose("a");
  await cluster.clock.advance(10);
  const { lastIndex } = cluster.host(1).node.log;
  log.push(`raftfold: applied 1 ${lastIndex} a`);
  await cluster.clock.advance(5_000);
  log.push(`raftfold: applied 2 ${lastIndex} nothing`);
  const [violation, ...others] = right(checkLog(log)).violations;
  assertEquals(others, []);
  assertMatch(violation.cause ?? "", /^The log cannot tell why(?!.*machine)/);
});

Deno.test("shrink names checkMachine if a log has nothing to shrink", async () => {
  const logs = saved(new Map([["raft.log", (await record("ab")).join("\n")]]));
  const { code, err } = await runCommand("shrink", logs, "--out", `${tempDirectory()}/small`);
  assertEquals(code, 1);
  assertMatch(err, /nothing to shrink.*checkStorage.*checkMachine/);
});
