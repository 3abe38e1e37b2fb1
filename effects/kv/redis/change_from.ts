/**
 * Changes that are computed from what is there, on the node that was asked: scripts, and commands that the state machine has not.
 *
 * The log gets what was read and what is to be written. If anything is another when it is applied, nothing is written, and all of it
 * is computed again. So every node does the same, whatever was computed, and how.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { TransactionStep } from "../machine/command.ts";
import { isSameDeadline, isSameValue } from "../machine/transaction.ts";
import { BROKEN_READ, BROKEN_WRITE, errorOf } from "./ask_node.ts";
import type { NodeAccess } from "./context.ts";
import { commandFailed } from "./error_replies.ts";
import { unlessUnderstood } from "./later_commands.ts";
import { failure, type RespReply } from "./reply.ts";
import { asLatin1 } from "./words.ts";
import { hasCompany, proposeAlone, proposeTogether } from "./propose_together.ts";
import type { SeenKey } from "./seen_key.ts";

/** What was read, and how to read more. */
export interface Sight {
  readonly keys: readonly SeenKey[];
  /** Reads other keys, which are in `keys` then. Throws a {@linkcode RespFailure} if that fails. */
  look(keys: readonly Bytes[]): Promise<void>;
}

/** What was computed. */
export interface Computed {
  /** What is to be written. */
  readonly steps: readonly TransactionStep[];
  readonly reply: RespReply;
}

/** Ends a computation with an error reply. */
export class RespFailure extends Error {
  /** The reply. */
  readonly reply: RespReply;

  /** An error with this reply. */
  constructor(reply: RespReply) {
    super("a request has failed");
    this.reply = reply;
  }
}

/** So long is tried again while others change the same keys. */
const PATIENCE_MS = 5_000;

const CONTENDED = failure("TRYAGAIN not executed: other clients keep changing the same keys");

/** Who works with a key: on one node, whoever comes later waits, and need not compute again. */
const turns = new WeakMap<NodeAccess["node"], Map<string, Promise<void>>>();

/** Computes with `keys`, and writes what comes of it. */
export async function changeFrom(
  server: NodeAccess,
  keys: readonly Bytes[],
  compute: (sight: Sight) => Computed | Promise<Computed>,
): Promise<RespReply> {
  const { end, hasWaited } = await turnOf(server, keys);
  try {
    const last = server.clock.now() + PATIENCE_MS;
    // What this node has applied is mostly the newest, and the log finds out if it is not. But where many change the same keys,
    // a leader that does without reading would leave the other nodes no chance.
    const quick = hasWaited ? O.none : await tryToChange(server, keys, compute, "stale");
    if (O.isSome(quick)) return quick.value;
    while (server.clock.now() <= last) {
      const reply = await tryToChange(server, keys, compute, "linearizable");
      if (O.isSome(reply)) return reply.value;
    }
    return CONTENDED;
  } catch (failure) {
    if (failure instanceof RespFailure) return failure.reply;
    throw failure;
  } finally {
    end();
  }
}

/** None if somebody has changed what was read. */
async function tryToChange(
  server: NodeAccess,
  keys: readonly Bytes[],
  compute: (sight: Sight) => Computed | Promise<Computed>,
  consistency: "stale" | "linearizable",
): Promise<Option<RespReply>> {
  const seen: SeenKey[] = [];
  const looks: Promise<readonly SeenKey[]>[] = [];
  const look = async (keys: readonly Bytes[]): Promise<void> => {
    const found = see(server, keys, consistency);
    looks.push(found);
    seen.push(...await found);
  };
  if (keys.length > 0) await look(keys);
  const { steps, reply } = await resultOf(() => compute({ keys: seen, look }));
  await Promise.all(looks); // where one has failed, a part of what was computed may have taken that for a reply
  // Of keys that were not named at first, others may change the same at the same time.
  const isByItself = looks.length > (keys.length > 0 ? 1 : 0);
  if (steps.length === 0) {
    if (seen.length === 0) return O.some(reply);
    // Whoever writes finds out at the same time whether something has changed.
    if (isByItself || !hasCompany(server, seen)) return await isAsSeen(server, seen) ? O.some(reply) : O.none;
  }
  const refused = await unlessUnderstood(server);
  if (O.isSome(refused)) return refused;
  const propose = isByItself ? proposeAlone : proposeTogether;
  const result = await propose(server, { expected: seen, steps });
  if (E.isLeft(result)) return O.some(errorOf(result.left, server, steps.length > 0));
  if (result.right.type !== "Executed") return O.some(BROKEN_WRITE);
  const failed = result.right.replies.find((reply) => reply.type === "Failed");
  if (failed !== undefined) return O.some(commandFailed(failed.reason));
  return result.right.executed ? O.some(reply) : O.none;
}

/** An error is a result, too, which depends on what was seen. */
async function resultOf(compute: () => Computed | Promise<Computed>): Promise<Computed> {
  try {
    return await compute();
  } catch (failure) {
    if (failure instanceof RespFailure) return { steps: [], reply: failure.reply };
    throw failure;
  }
}

/** Whether what was seen is there now, all at the same time. */
async function isAsSeen(server: NodeAccess, seen: readonly SeenKey[]): Promise<boolean> {
  const found = await see(server, seen.map(({ key }) => key));
  return found.every((one, i) => isSameState(one, seen[i]));
}

/** Whether a key has the same value and the same deadline. */
export function isSameState(a: Omit<SeenKey, "key">, b: Omit<SeenKey, "key">): boolean {
  return isSameValue(a.value, b.value) && isSameDeadline(a.deadline, b.deadline);
}

/** Reads keys as of one instant. Throws a {@linkcode RespFailure} if that fails. */
export async function see(
  server: NodeAccess,
  keys: readonly Bytes[],
  consistency: "stale" | "linearizable" = "linearizable",
): Promise<readonly SeenKey[]> {
  const cf = "default";
  const queries = [{ type: "Get", cf, keys }, { type: "GetDeadlines", cf, keys }] as const;
  const answer = await server.node.read({ type: "AskAll", cf, queries }, { consistency });
  if (E.isLeft(answer)) throw new RespFailure(errorOf(answer.left, server, false));
  const [values, deadlines] = answer.right.type === "Answers" ? answer.right.answers : [];
  if (values?.type !== "Values" || deadlines?.type !== "Deadlines") throw new RespFailure(BROKEN_READ);
  return keys.map((key, i) => ({
    key,
    value: values.values[i],
    deadline: O.filter((deadline: number) => deadline < Infinity)(deadlines.deadlines[i]),
  }));
}

/** A time in which nobody else on this node works with the same keys. */
interface Turn {
  end(): void;
  readonly hasWaited: boolean;
}

async function turnOf({ node }: NodeAccess, keys: readonly Bytes[]): Promise<Turn> {
  const busy = turns.get(node) ?? new Map<string, Promise<void>>();
  turns.set(node, busy);
  const names = keys.map((key) => asLatin1(key));
  const { promise, resolve } = Promise.withResolvers<void>();
  const before: Promise<void>[] = [];
  for (const name of names) {
    const other = busy.get(name);
    if (other !== undefined && other !== promise) before.push(other);
    busy.set(name, promise);
  }
  if (before.length > 0) await Promise.all(before);
  return {
    end() {
      for (const name of names) if (busy.get(name) === promise) busy.delete(name);
      resolve();
    },
    hasWaited: before.length > 0,
  };
}
