// Steps the nodes of a transcript and executes their effects.
//
// By default, writes and applies complete immediately, while messages wait for a delivery command. A node's messages to
// itself are printed only if they have effects.
import * as E from "fp-ts/lib/Either.js";
import {
  type ConfChange,
  decodeConfChange,
  type Effect,
  type Message,
  NO_CHANGE,
  type Outbox,
  step,
} from "../../../../core/mod.ts";
import { apply, flush, isForPeer, runEffects, type Work } from "../../../../effects/runtime/host/host.ts";
import {
  type Check,
  type ClusterView,
  electionSafety,
  stateMachineSafety,
} from "../../../../effects/testing/invariants/mod.ts";
import { effectLines } from "../text/effect.ts";
import { contextText, messageText, peerMessageText } from "../text/message.ts";
import type { Line, Trace } from "../text/trace.ts";
import { abandon, answer, serveReads } from "./clients.ts";
import { explain } from "./explain.ts";
import { wholeLogsMatch } from "../../../../effects/replay/checks/invariants/whole_logs.ts";
import type { Network } from "./network.ts";
import type { Server } from "./server.ts";

/** How a step is shown. */
export interface Display {
  /** Whether to hide a step without effects. */
  readonly quietly: boolean;
  /** Text printed after the input. */
  readonly note: string;
}

/** Always prints the step. */
export const SHOWN: Display = { quietly: false, note: "" };

/** Prints the step only if it has effects. */
export const QUIETLY: Display = { quietly: true, note: "" };

/** Drives the nodes of a cluster, one step after the other. */
export class Driver {
  readonly checks: readonly Check[] = [electionSafety(), stateMachineSafety(), wholeLogsMatch()];

  /** Sends over `network`, checks what happens in `cluster` and prints to `trace`. */
  constructor(readonly network: Network, readonly cluster: ClusterView, readonly trace: Trace) {}

  /** Steps a server, then completes all work that needs no further command. */
  receive(server: Server, message: Message, display: Display): void {
    this.#step(server, message, display);
    this.#settle(server);
  }

  /** Executes a server's startup outbox. */
  begin(server: Server, outbox: Outbox): void {
    [server.host] = runEffects(server.host, outbox);
    for (const check of this.checks) check.started?.(server, server.node, outbox, this.cluster);
    this.trace.step(server.id, "start", outbox.flatMap((effect) => this.#perform(server, effect)));
    this.#settle(server);
  }

  /** Makes the oldest `count` writes of `server` durable. */
  flush(server: Server, count: number): void {
    for (let i = 0; i < count && server.host.queue.length > 0; i++) {
      this.#flush(server);
      this.#settle(server);
    }
  }

  /** Applies a server's pending entries. */
  apply(server: Server, veto: boolean): void {
    while (server.running && server.host.pending.length > 0) this.#apply(server, veto);
    this.#settle(server);
  }

  #step(server: Server, message: Message, { quietly, note }: Display): void {
    const before = server.node;
    const [after, outbox] = step(before, message);
    [server.host] = runEffects({ ...server.host, node: after }, outbox);
    for (const check of this.checks) check.stepped?.({ host: server, before, message, after, outbox }, this.cluster);
    const lines: readonly Line[] = [
      ...explain(before, message, after, outbox).map((text) => ({ text, essential: false })),
      ...outbox.flatMap((effect) => this.#perform(server, effect)),
    ];
    if (quietly && lines.length === 0) return;
    this.trace.step(server.id, `${messageText(server.id, message)}${note}`, lines);
  }

  // The node's own messages first, then its disk, then its state machine.
  #settle(server: Server): void {
    while (server.running) {
      if (server.own.length > 0) {
        const [message, ...rest] = server.own;
        server.own = rest;
        this.#step(server, message, QUIETLY);
      } else if (!server.slowDisk && server.host.queue.length > 0) this.#flush(server);
      else if (!server.slowMachine && server.host.pending.length > 0) this.#apply(server, false);
      else break;
    }
    serveReads(server, this.trace);
  }

  #flush(server: Server): void {
    const { id, slowDisk } = server;
    const [host, then] = flush(server.host);
    server.host = host;
    for (const message of then) {
      if (!isForPeer(message, id)) {
        server.own = [...server.own, message];
        continue;
      }
      const lost = this.network.send(message) ? "" : " is lost";
      // With an instant disk, completing a write prints nothing unless the message is lost.
      if (slowDisk || lost !== "") this.trace.print(`${id} → ${message.to} ${peerMessageText(message)}${lost}`);
    }
  }

  #apply(server: Server, veto: boolean): void {
    const { id, state, host: { machine: before, pending: [work] } } = server;
    const [host, reports] = apply(server.host, 1);
    server.host = host;
    if ("snapshot" in work) {
      state.restore(work.snapshot);
      this.trace.print(`${id} state at ${work.snapshot.index}: [${state.commands.join(" ")}]`);
    }
    for (const report of reports) {
      if (report.type !== "ApplyConfChange") server.own = [...server.own, report];
      else {
        if (veto) server.host = { ...host, machine: { ...host.machine, configuration: before.configuration } };
        this.#step(server, { ...report, change: veto ? NO_CHANGE : changeIn(work) }, SHOWN);
        if (!server.running) return;
      }
    }
    if ("snapshot" in work) return;
    state.apply(work.entry, server.host.machine);
    answer(server, work.entry, this.trace);
  }

  #perform(server: Server, effect: Effect): readonly Line[] {
    switch (effect.type) {
      case "Send": {
        const { message } = effect;
        const lost = this.network.send(message) ? "" : " is lost";
        return [{ text: `→ ${message.to} ${peerMessageText(message)}${lost}`, essential: false }];
      }
      case "Appended": {
        const { ticket, first, count } = effect;
        server.proposed = [...server.proposed, { ticket, index: first + count - 1, term: server.node.term }];
        break;
      }
      case "ReadReady":
        server.reads = [...server.reads, effect];
        break;
      case "ForwardedReadReady": {
        const ticket = server.asked.get(contextText(effect.context));
        if (ticket !== undefined) server.reads = [...server.reads, { ticket, index: effect.index }];
        break;
      }
      case "Rejected":
        abandon(server, effect);
        break;
      case "Fault":
        server.crash(); // fail-stop
        break;
      case "Persist":
      case "Apply":
      case "RestoreSnapshot":
      case "SnapshotWanted":
      case "RoleChanged":
      case "Refused":
        break;
    }
    const essential = effect.type === "RoleChanged" || effect.type === "Refused" || effect.type === "Fault";
    return effectLines(effect, server.slowDisk).map((text) => ({ text, essential }));
  }
}

/** Decodes a committed change without validating it, so that transcripts can show the resulting fault. */
function changeIn(work: Work): ConfChange {
  const change = "entry" in work ? decodeConfChange(work.entry) : E.left("there is only a snapshot");
  if (E.isLeft(change)) throw new Error(`Cannot read a committed change: ${change.left}.`);
  return change.right;
}
