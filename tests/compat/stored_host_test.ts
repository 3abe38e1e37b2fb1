/** The writes and messages that a host encoded with `/host` of a release decode to the same values. */
import { assertEquals, assertRejects } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { DEFAULT_OPTIONS, start } from "../../core/mod.ts";
import { foldPersists, type HostStorage, peerMessageFor, Persist } from "../../effects/host/mod.ts";
import { HostCluster } from "../host/host_cluster.ts";
import { right } from "../support/either.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { withStored } from "./archive.ts";

interface StoredHost {
  readonly voters: readonly number[];
  /** The value of each line, by its file. */
  readonly decoded: Record<string, readonly unknown[]>;
  /** The state of a node after the first `count` writes in a file, or the reason why they are refused. */
  readonly starts: readonly { file: string; id: number; count: number; state: unknown }[];
}

interface StoredCluster {
  readonly voters: readonly number[];
  readonly members: readonly number[];
  readonly state: string;
}

const ARCHIVE = "a8840fe6/host-files.tar.br";
const test = testsThatNeed("read", "write");

for (const archive of [ARCHIVE, "0a73b7c5/peers-started.tar.br"]) {
  test(`the JSON in ${archive} decodes to the same values, and encodes to the same fields`, () =>
    withStored<StoredHost>(archive, async (folder, { decoded }) => {
      for (const [file, values] of Object.entries(decoded)) {
        const lines = await linesOf(`${folder}/${file}`);
        assertEquals(lines.length, values.length, file);
        for (const [i, json] of lines.entries()) {
          const [value, encoded] = roundTrip(json);
          assertHas(value, values[i], `${file}:${i + 1}`);
          assertHas(encoded, json, `${file}:${i + 1}, encoded again`);
        }
      }
    }));
}

test("the writes of a8840fe6's hosts fold to the same states, and a file that has lost one is refused", () =>
  withStored<StoredHost>(ARCHIVE, async (folder, { starts, voters }) => {
    for (const { count, file, id, state } of starts) {
      const writes = (await linesOf(`${folder}/${file}`)).slice(0, count).map((json) => right(Persist.decode(json)));
      assertHas(recover(id, voters, writes), state, `${file} after ${count} writes`);
    }
  }));

test("the storages of startHost of 0.12.0 keep their state, their members and their owner", () =>
  withStored<StoredCluster>("0.12.0/host-writes.tar.br", async (folder, { members, state, voters }) => {
    const storageOf = (id: number): HostStorage => ({ read: () => linesOf(`${folder}/node-${id}.jsonl`), write() {} });
    await using cluster = new HostCluster(voters, (id) => ({ storage: storageOf(id) }));
    for (const id of members) await cluster.start(id);
    const leader = right(await cluster.until(cluster.host(1).waitForLeader()));
    right(await cluster.until(cluster.host(leader.id).propose("!")));
    await cluster.clock.advance(500);
    assertEquals(members.map((id) => cluster.host(id).state), members.map(() => `${state}!`));

    await using mistaken = new HostCluster(voters, () => ({ storage: storageOf(2) }));
    await assertRejects(() => mistaken.start(1), Error, "id 2");
  }));

function roundTrip(json: unknown): readonly [value: unknown, encoded: unknown] {
  const { to, type } = Object(json);
  if (type === "Persist") {
    const write = right(Persist.decode(json));
    return [write, Persist.encode(write)];
  }
  const message = right(peerMessageFor(to).decode(json));
  return [message, peerMessageFor(to).encode(message)];
}

function recover(id: number, voters: readonly number[], writes: readonly Persist[]): unknown {
  const folded = foldPersists(voters, writes);
  if (E.isLeft(folded)) return folded.left;
  const { log, ...durable } = folded.right;
  const [{ commit, term, vote }] = right(start({ id, options: DEFAULT_OPTIONS }, folded.right));
  const entries = log.slice(log.first, log.lastIndex);
  return { ...durable, after: log.snapshot, entries, started: { commit, term, vote } };
}

async function linesOf(path: string): Promise<readonly unknown[]> {
  return (await Deno.readTextFile(path)).trim().split("\n").map((line) => JSON.parse(line));
}

/** A later release may add fields, so only the expected ones are compared. */
function assertHas(actual: unknown, expected: unknown, place: string): void {
  assertEquals(restrict(actual, expected), expected, place);
}

function restrict(actual: unknown, expected: unknown): unknown {
  if (actual instanceof Uint8Array) return `hex ${actual.toHex()}`;
  if (Array.isArray(actual)) return actual.map((item, i) => restrict(item, Object(expected)[i]));
  if (typeof actual !== "object" || actual === null || typeof expected !== "object" || expected === null) return actual;
  return Object.fromEntries(Object.entries(expected).map(([key, one]) => [key, restrict(Object(actual)[key], one)]));
}
