// Runs real RaftKV nodes in this process, on loopback ports and in temporary directories.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { serveCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { settingsOf } from "../../../effects/cli/cluster/serve_settings.ts";
import type { CapturedOutput } from "../captured_output.ts";
import type { KvAnswer, KvCommand } from "../../../effects/kv/mod.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import type { Problem } from "../../../effects/base/problem.ts";
import { type Reservation, reserveAddresses } from "../../tools/processes/ports.ts";
import { type RaftKvNode, startRaftKvNode } from "../../../effects/kv/serve/raftkv_node.ts";
import { bytes } from "../../support/bytes.ts";
import { right } from "../../support/either.ts";
import { inFolder } from "../../support/directory.ts";

/** Runs `fn` with a new {@linkcode World} and cleans up afterwards. */
export function inWorld(fn: (world: World) => Promise<void>): () => Promise<void> {
  return () =>
    inFolder(async (folder) => {
      const world = new World(folder);
      try {
        await fn(world);
      } finally {
        await world.close();
      }
    });
}

/** For tests that rely on a stable leader. The shorter defaults cause spurious elections on a busy machine. */
export const CALM = { electionMs: "1000", heartbeatMs: "50" };

/** Raw `serve` options. */
export type ServeFlags = Parameters<typeof serveCommand.parse>[0];

/** A temporary directory and the nodes that run in it. */
export class World {
  readonly folder: string;
  readonly #running = new Set<RaftKvNode>();
  readonly #reservations: Reservation[] = [];

  constructor(folder: string) {
    this.folder = folder;
  }

  /** A path in the temporary directory. */
  path(name: string): string {
    return `${this.folder}/${name}`;
  }

  /** A `--cluster` value with `size` free addresses. */
  cluster(size: number): string {
    const reservation = reserveAddresses(size);
    this.#reservations.push(reservation);
    return reservation.addresses.map((address, i) => `${i + 1}=${address}`).join(",");
  }

  /** Starts a node, or returns the error on the left. `startNode` may be that of an older release. */
  async tryToStart(
    flags: ServeFlags,
    startNode: typeof startRaftKvNode = startRaftKvNode,
  ): Promise<E.Either<Problem, RaftKvNode>> {
    const quick = { electionMs: "200", heartbeatMs: "20", http: "127.0.0.1:0", resp: "127.0.0.1:0" };
    const started = await pipe(
      serveCommand.parse({ data: this.path(`${flags.id}`), ...quick, ...flags }),
      E.flatMap(settingsOf),
      TE.fromEither,
      TE.flatMap((settings) => startNode(settings, { logger: silentLogger })),
    )();
    if (E.isRight(started)) this.#running.add(started.right);
    return started;
  }

  async start(flags: ServeFlags): Promise<RaftKvNode> {
    return right(await this.tryToStart(flags));
  }

  async stop(server: RaftKvNode): Promise<void> {
    this.#running.delete(server);
    await server.close();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running].map((server) => server.close()));
    for (const { release } of this.#reservations) release();
  }
}

/** Waits for a leader. */
export function leaderOf(servers: readonly RaftKvNode[]): Promise<RaftKvNode> {
  const found = Promise.any(servers.map(async (server) => {
    if (server.node.status().role === "leader") return server;
    for await (const event of server.node.events()) {
      if (event.type === "RoleChanged" && event.to === "leader") return server;
    }
    throw new Error("It has stopped.");
  }));
  return found;
}

export function set(key: string, value: string): KvCommand {
  return { type: "Set", cf: "default", key: bytes(key), value: bytes(value), condition: "always", returnOld: false };
}

/** Writes `count` keys. */
export async function write({ node }: RaftKvNode, from: number, to: number): Promise<void> {
  const numbers = Array.from({ length: to - from }, (_, i) => from + i);
  await Promise.all(numbers.map((i) => asked(() => node.propose(set(`key-${i}`, `value-${i}`)))));
}

/** Retries an idempotent request, because a busy machine can cause leader changes. */
async function asked<A>(ask: () => Promise<E.Either<unknown, A>>): Promise<A> {
  const deadline = systemClock.now() + PATIENCE_MS;
  for (;;) {
    const outcome = await ask();
    if (E.isRight(outcome)) return outcome.right;
    if (systemClock.now() > deadline) throw new Error(`There is no answer: ${JSON.stringify(outcome.left)}`);
    await new Promise<void>((resolve) => systemClock.after(20, resolve));
  }
}

const PATIENCE_MS = 30_000;

/** Reads the first `count` keys. */
export async function read({ node }: RaftKvNode, count: number): Promise<readonly string[]> {
  const keys = Array.from({ length: count }, (_, i) => bytes(`key-${i}`));
  return valuesIn(await asked(() => node.read({ type: "Get", cf: "default", keys })));
}

function valuesIn(answer: KvAnswer): readonly string[] {
  if (answer.type !== "Values") throw new Error(`These are no values: ${answer.type}`);
  return answer.values.map((value) => O.isSome(value) ? new TextDecoder().decode(value.value) : "nothing");
}

/** The expected result of `read`. */
export function values(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => `value-${i}`);
}

/** The error message printed by a failed command. */
export function errorIn({ errors }: CapturedOutput): string {
  const said = errors.join("\n");
  if (!said.startsWith("error: ")) throw new Error(`This is no error: ${said}`);
  return said.slice("error: ".length);
}

/** A node's HTTP address. */
export function httpOf({ http }: RaftKvNode): string {
  if (O.isNone(http)) throw new Error("It does not listen for HTTP clients.");
  return http.value;
}
