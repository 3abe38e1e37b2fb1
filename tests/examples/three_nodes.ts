/**
 * Three nodes elect a leader and replicate an entry using only `step` and the codecs of /host.
 *
 * It shows that both run in every runtime. docs/examples/host.ts is a complete host.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Type } from "io-ts";
import {
  bootstrap,
  DEFAULT_OPTIONS,
  type Effect,
  type Message,
  type Node,
  type NodeId,
  proposal,
  step,
} from "@raftfold/raftfold/core";
import { foldPersists, peerMessageFor, Persist } from "@raftfold/raftfold/host";

const VOTERS: readonly NodeId[] = [1, 2, 3];

/** The final state of the nodes. */
export interface Outcome {
  /** The leader that each node knows, or 0. */
  readonly leaders: readonly NodeId[];
  /** The commit index that each node has stored. */
  readonly commits: readonly number[];
  /** What each node has applied. */
  readonly applied: readonly (readonly string[])[];
}

/** Elects node 1 and lets it replicate `command`. */
export function replicate(command: string): Outcome {
  const nodes = VOTERS.map(newNode);
  const applied = VOTERS.map((): string[] => []);
  const disks = VOTERS.map((): Persist[] => []);
  const waiting: { readonly to: NodeId; readonly message: Message }[] = [];

  const perform = (id: NodeId, effect: Effect): void => {
    if (effect.type === "Send") {
      const { to } = effect.message;
      waiting.push({ to, message: throughJson(peerMessageFor(to), effect.message) });
    }
    if (effect.type === "Persist") {
      disks[id - 1].push(throughJson(Persist, effect));
      for (const message of effect.then) waiting.push({ to: "to" in message ? message.to : id, message });
    }
    if (effect.type === "Apply") {
      for (const { data } of effect.entries) if (data.length > 0) applied[id - 1].push(new TextDecoder().decode(data));
    }
  };

  const say = (to: NodeId, message: Message): void => {
    waiting.push({ to, message });
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [node, outbox] = step(nodes[next.to - 1], next.message);
      nodes[next.to - 1] = node;
      for (const effect of outbox) perform(next.to, effect);
    }
  };

  say(1, { type: "Campaign" });
  say(1, { type: "Propose", ticket: 1, entries: [proposal(new TextEncoder().encode(command))] });
  return {
    leaders: nodes.map(({ lead }) => O.isSome(lead) ? lead.value : 0),
    commits: disks.map((disk) => O.toNullable(orThrow(foldPersists(VOTERS, disk)).hardState)?.commit ?? 0),
    applied,
  };
}

function newNode(id: NodeId): Node {
  return orThrow(bootstrap({ id, options: DEFAULT_OPTIONS }, VOTERS));
}

function throughJson<A>(codec: Type<A, unknown>, value: A): A {
  return orThrow(codec.decode(JSON.parse(JSON.stringify(codec.encode(value)))));
}

function orThrow<A>(result: E.Either<unknown, A>): A {
  if (E.isLeft(result)) throw new Error(JSON.stringify(result.left));
  return result.right;
}
