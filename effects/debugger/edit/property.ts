// The properties that `shrink` keeps violated, and how they are checked against the steps of a script.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { type Step, step as coreStep } from "../../../core/step.ts";
import { type Check, type ClusterView, type HostView, Violation } from "../../checks/invariants/mod.ts";
import { differencesOf } from "../../describe/difference.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import type { Reducer } from "../../recording/mod.ts";
import type { Script, ScriptLine } from "./script.ts";
import { play, type ScriptStart, type ScriptStep } from "./play_script.ts";

/** A step as a property sees it. */
export interface CheckedStep {
  /** The number of the step among those of its node, from 1. */
  readonly number: number;
  /** The state before the step. */
  readonly before: Node;
  /** The message that the node received. */
  readonly message: Message;
  /** The state after the step. */
  readonly after: Node;
  /** The resulting effects. */
  readonly outbox: Outbox;
}

/** A property of single steps. Returns a description of the violation, or null. */
export type StepCheck = (step: CheckedStep) => string | null;

/** Creates a check of steps or of a cluster. It is called for each attempt, so the check may keep state. */
export type Property = () => StepCheck | Check;

/**
 * A {@linkcode Property}, which may also create a list of checks, as `allChecks` does.
 *
 * @ignore
 */
export type AnyProperty = () => StepCheck | Check | readonly Check[];

/** Where a script violates a property. */
export interface Objection {
  /** A description of the violation. */
  readonly sentence: string;
  /** The node that took the step. */
  readonly node: NodeId;
  /** The number of the step among those of its node since its last start, from 1. */
  readonly number: number;
  /** The lines that were played, up to the violating one. */
  readonly lines: readonly ScriptLine[];
}

/** The first violation of `property` in `script`; null if there is none. */
export function objectionTo(script: Script, property: AnyProperty, reducer: Reducer = coreStep): Objection | null {
  const runner = new PropertyRunner(script.nodes, property());
  const lines: ScriptLine[] = [];
  for (const happened of play(script, reducer)) {
    lines.push(happened.line);
    const sentence = runner.observe(happened);
    if (sentence !== null) {
      const number = "number" in happened ? happened.number : 0;
      return { sentence, node: happened.line.node, number, lines };
    }
  }
  return null;
}

/**
 * Of a list of checks, keeps the one that `script` violates first. Otherwise a search may end at another one, which is
 * violated only because the shorter script begins later.
 */
export function firstViolatedOf(script: Script, property: AnyProperty, reducer: Reducer): AnyProperty {
  const checks = [property()].flat();
  const objection = checks.length > 1 ? objectionTo(script, property, reducer) : null;
  if (objection === null) return property;
  const { lines, sentence } = objection;
  const only = (i: number): AnyProperty => () => [property()].flat()[i];
  const first = checks.findIndex((_, i) => objectionTo({ ...script, lines }, only(i), reducer)?.sentence === sentence);
  return first < 0 ? property : only(first);
}

/** The property that `other` has the same outcome as the reducer under test. */
export function doesTheSame(other: Reducer): Property {
  return () => ({ before, message, after, outbox }) => {
    let outcome: Step;
    try {
      outcome = other(before, message);
    } catch (error) {
      return `the other version throws: ${error}`;
    }
    const [difference] = differencesOf([after, outbox], outcome);
    if (difference === undefined) return null;
    const field = difference.path.replace(/^\[0\]\.?/, "node.").replace(/^\[1\]/, "outbox");
    return `the other version differs in ${field}`;
  };
}

/** Runs a property over the steps of a script. Its methods return the description of a violation, or null. */
export class PropertyRunner {
  readonly #stepCheck: StepCheck | null;
  readonly #checks: readonly Check[];
  readonly #hosts: readonly ScriptHost[];

  constructor(nodes: readonly Node[], property: StepCheck | Check | readonly Check[]) {
    this.#stepCheck = typeof property === "function" ? property : null;
    this.#checks = typeof property === "function" ? [] : [property].flat();
    this.#hosts = nodes.map((node) => new ScriptHost(node));
    for (const host of this.#hosts) {
      this.#runChecks((check) => check.started?.(host, host.node, outboxOfStart(host.node), this.#cluster));
    }
  }

  observe(happened: ScriptStep | ScriptStart): string | null {
    return "outbox" in happened
      ? this.stepped({ ...happened, message: happened.line.message })
      : this.restarted(happened.node);
  }

  restarted(node: Node): string | null {
    const host = this.#hosts.find(({ id }) => id === node.id);
    if (host === undefined) return null;
    host.node = node;
    host.incarnation++;
    return this.#runChecks((check) => {
      check.crashed?.(host, this.#cluster);
      check.started?.(host, node, outboxOfStart(node), this.#cluster);
    });
  }

  stepped({ after, before, message, number, outbox }: CheckedStep): string | null {
    const host = this.#hosts.find(({ id }) => id === before.id);
    if (host === undefined) return null;
    host.node = after;
    // A check in JavaScript may return nothing instead of null.
    if (this.#stepCheck !== null) return this.#stepCheck({ number, before, message, after, outbox }) ?? null;
    return this.#runChecks((check) => {
      // Only its arrival shows that a message has left its sender.
      if (isFromPeer(message)) check.released?.(message, this.#viewOf(message.from), this.#cluster);
      check.stepped?.({ host, before, message, after, outbox }, this.#cluster);
    });
  }

  #viewOf(id: NodeId): HostView {
    return this.#hosts.find((host) => host.id === id) ?? { id, incarnation: 1, node: null, log: () => Log.after() };
  }

  get #cluster(): ClusterView {
    return { hosts: this.#hosts };
  }

  /** Calls `notify` for each check, and returns the message of the first violation, or null. */
  #runChecks(notify: (check: Check) => void): string | null {
    try {
      this.#checks.forEach((check) => notify(check));
      return null;
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
  }
}

/** Reconstructs the outbox that `start` returned with this state, because a script stores only the state. */
function outboxOfStart({ applied, commit, log, pendingSnapshot, stable }: Node): Outbox {
  const last = Math.min(commit, stable);
  return applied < last && O.isNone(pendingSnapshot) ? [{ type: "Apply", entries: log.slice(applied + 1, last) }] : [];
}

class ScriptHost implements HostView {
  node: Node;
  incarnation = 1;

  constructor(node: Node) {
    this.node = node;
  }

  get id(): NodeId {
    return this.node.id;
  }

  log(): Node["log"] {
    return this.node.log;
  }
}
