// `checkMachine` on a new release of a machine, with a log of the old one.
import { assertEquals, assertMatch } from "@std/assert";
import type { HostMachine } from "../../../effects/host/mod.ts";
import { fileRecorder } from "../../../effects/recording/public.ts";
import * as raft from "../../../mod.ts";
import { run as runCommand } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { inShell } from "../adapter/shells.ts";
import { jsonOf } from "./machines.ts";
import { verdictOf } from "./verdict.ts";

type State = { total: number; seen?: number[] };
type Machine = HostMachine<State, number, unknown>;

const FIRST: Machine = { initial: { total: 0 }, apply: ({ total }, n) => [{ total: total + n }, null] };
const view = ({ total }: State): number => total;

/** Has the commands 1 to 9, and snapshots after 2, 4 and 9. */
function record(): Promise<string> {
  return inShell("startHost", FIRST, async ({ log, members }) => {
    for (let n = 1; n <= 9; n++) {
      await members[1].propose(n);
      if ([2, 4, 9].includes(n)) await members[1].snapshot();
    }
    return log();
  });
}

/** Adds the field `seen`, from which `bonus` computes an addition to the total. */
function second(bonus: (seen: State["seen"], n: number) => number = () => 0): Machine {
  return {
    initial: { total: 0, seen: [] },
    apply: ({ seen, total }, n) => [{ total: total + n + bonus(seen, n), seen: [...seen ?? [], n] }, null],
  };
}

Deno.test("for a new field, checkMachine advises the switch and not a view", async () => {
  assertMatch(verdictOf(second(), { log: await record() }), /^fails(?!.*view).*state\.seen.*switch by a command/);
});

Deno.test("with previous, a log names the command whose state or reply has changed", async () => {
  const log = await record();
  const changed: Machine = { ...FIRST, apply: ({ total }, n) => [{ total: total + Math.min(n, 6) }, null] };
  assertMatch(verdictOf(changed, { log }), /^fails.*at a command from entry 6 to entry 10/);
  assertMatch(verdictOf(changed, { log, previous: FIRST }), /^fails.*at entry 8, 7:.*with the previous machine/);
  const replying: Machine = { ...FIRST, apply: (state, n, index) => [FIRST.apply(state, n, index)[0], n > 8 || null] };
  assertEquals(verdictOf(replying, { log }), "passes");
  assertMatch(verdictOf(replying, { log, previous: FIRST }), /^fails.*at entry 10, 9:.*reply is null/);
});

Deno.test("a hidden new field fails if a start from a recorded snapshot throws or differs", async () => {
  const log = await record();
  assertMatch(
    verdictOf(second((seen) => 0 * seen!.length), { log, view }),
    /^fails.*After a start from the snapshot that node 1 had at entry 3, it throws.*switch by a command/,
  );
  // Only a node that has started from the first snapshot differs, and only after the second one.
  assertMatch(
    verdictOf(second((seen, n) => Number(n === 8 && seen?.[0] === 3)), { log, view }),
    /^fails(?!.*option view).*view\(state\) is 36 after the whole log, and 37 after a start/,
  );
});

Deno.test("a hidden new field causes a warning, also with a default in decode, but a cache does not", async () => {
  const log = await record();
  for (const stateCodec of [undefined, jsonOf<State>(undefined, (stored) => ({ seen: [], ...stored }))]) {
    assertMatch(
      verdictOf({ ...second(), stateCodec }, { log, view }),
      /^warns.*view hides state\.seen.*switch by a command/,
    );
  }
  const stateCodec = jsonOf<State>(({ total }) => ({ total }));
  assertEquals(verdictOf({ ...second(), stateCodec }, { log, view }), "passes");
});

Deno.test("checkMachine says that it cannot read a recording of startNode, or its export", async () => {
  const [directory, clock] = [tempDirectory(), raft.systemClock];
  const node = await raft.startNode({
    id: 1,
    cluster: { 1: "one" },
    storage: raft.memoryStorage(),
    transport: raft.memoryNetwork(clock, raft.seededRandom(1)).transport("one"),
    stateMachine: raft.stateMachineOf(FIRST),
    recorder: fileRecorder({ disk: raft.systemDisk(directory), clock }),
  });
  for (const idempotencyKey of [undefined, "a", "a"]) {
    right(await node.propose(1, { idempotencyKey, timeoutMs: 60_000 }));
  }
  await node.close();
  const files = Array.from(Deno.readDirSync(directory), ({ name }) => Deno.readFileSync(`${directory}/${name}`));
  const { out } = await runCommand("export", directory, "--to", "log");
  for (const log of [out, files.find(({ length }) => length > 100)!]) {
    assertMatch(verdictOf(FIRST, { log }), /^fails.*cannot use this log: it is a log of startNode.*readHistory/);
  }
});

Deno.test("with previous, a codec may change the bytes or the decoded value, but not both", () => {
  const release = (written: object, added: object): Machine => ({
    initial: { total: 0, ...added },
    apply: (state, n) => [{ ...state, total: state.total + n }, null],
    stateCodec: {
      encode: ({ total }) => new TextEncoder().encode(JSON.stringify({ total, ...written })),
      decode: (data) => ({
        _tag: "Right",
        right: { total: JSON.parse(new TextDecoder().decode(data)).total, ...added },
      }),
    },
  });
  const options = { commands: [1, 2, 3], previous: release({}, {}) };
  assertEquals(verdictOf(release({ seen: [] }, {}), options), "passes");
  assertEquals(verdictOf(release({}, { seen: [] }), options), "passes");
  assertMatch(verdictOf(release({ seen: [] }, { seen: [] }), options), /^fails.*state\.seen is missing/);
});
