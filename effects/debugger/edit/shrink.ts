// Finds a minimal script that violates a property, by first removing lines and then simplifying them.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { isVoter } from "../../../core/configuration.ts";
import { NO_BYTES, type NodeId } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { bootstrap } from "../../../core/start.ts";
import { type Step, step as coreStep } from "../../../core/step.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import { BOOLEAN, FUNCTION, NON_NEGATIVE } from "../../base/options/types.ts";
import { isInstance } from "../../base/realm.ts";
import { type Check, type ClusterView, type HostView, Violation } from "../../checks/invariants/mod.ts";
import { differencesOf } from "../../describe/difference.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import type { Reducer } from "../../recording/mod.ts";
import { type MinimizeOptions, minimizeWith, Tries } from "../../base/collections/minimize.ts";
import { play, type Script, type ScriptLine, type ScriptStart, type ScriptStep } from "./script.ts";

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

/** The result of shrinking. */
export interface Shrunken {
  /** The smallest script that was found; all of its lines are possible, and the last one violates the property. */
  readonly script: Script;
  /** The violation in the script's last line. */
  readonly objection: Objection;
  /** How many scripts were tried. */
  readonly tries: number;
}

/** Options for {@linkcode shrink}. */
export interface ShrinkOptions extends MinimizeOptions {
  /** The reducer to use. Default: the core's `step`. */
  readonly step?: Reducer | undefined;
  /** Also simplify the values in the remaining lines. Default: true. */
  readonly simplify?: boolean;
}

const SHRINK_OPTIONS: OptionTable<ShrinkOptions> = {
  step: FUNCTION,
  simplify: BOOLEAN,
  tries: NON_NEGATIVE,
  tried: FUNCTION,
};

/** The first violation of `property` in `script`; null if there is none. */
export function objectionTo(script: Script, property: AnyProperty, reducer: Reducer = coreStep): Objection | null {
  const watcher = new PropertyRunner(script.nodes, property());
  const lines: ScriptLine[] = [];
  for (const happened of play(script, reducer)) {
    lines.push(happened.line);
    const sentence = watcher.see(happened);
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

/** The smallest part of `script` that violates `property`, with the simplest values; null if `script` itself does not. */
export function shrink(script: Script, property: AnyProperty, options: ShrinkOptions = {}): Shrunken | null {
  const { step = coreStep, simplify = true, ...limits } = decodeOrThrow(options, SHRINK_OPTIONS);
  const first = objectionTo(script, property, step);
  if (first === null) return null;
  const tries = new Tries(limits);
  let objection = first;
  const attempt = (candidate: Script): Script | null => {
    const found = objectionTo(candidate, property, step);
    if (found === null) return null;
    objection = found;
    return { ...candidate, lines: found.lines };
  };
  let best: Script = { ...script, lines: first.lines };
  for (const late of suffixScripts(best, step)) {
    tries.take(best.lines.length);
    const found = attempt(late);
    if (found === null) continue;
    best = found;
    break;
  }
  for (let size = Infinity; size > sizeOf(best) && !tries.over;) {
    size = sizeOf(best);
    const whole = best;
    best = {
      ...whole,
      lines: minimizeWith(whole.lines, (lines) => attempt({ ...whole, lines })?.lines ?? null, tries),
    };
    if (simplify) best = simplifyScript(best, attempt, tries);
  }
  // The last attempt may have been rejected, so replay the best script to get its violation.
  objection = objectionTo(best, property, step) ?? objection;
  return { script: best, objection, tries: tries.count };
}

/** Yields suffixes of a long single-node script, each starting from the state at that point. */
function* suffixScripts(script: Script, reducer: Reducer): Generator<Script> {
  const { lines, nodes } = script;
  if (lines.length <= LONG_SCRIPT_LINES || nodes.length !== 1) return;
  const states = nodes.slice();
  for (const happened of play(script, reducer)) states.push("outbox" in happened ? happened.after : happened.node);
  for (let length = 16; length <= LONG_SCRIPT_LINES; length *= 4) {
    const from = lines.length - length;
    yield { nodes: [states[from]], lines: lines.slice(from) };
  }
}

/** For longer scripts, suffixes are tried first. */
const LONG_SCRIPT_LINES = 1_024;

/** The property that `other` has the same outcome as the reducer under test. */
export function doesTheSame(other: Reducer): Property {
  return () => ({ before, message, after, outbox }) => {
    let outcome: Step;
    try {
      outcome = other(before, message);
    } catch (error) {
      return `the other version throws: ${error}`;
    }
    const [one] = differencesOf([after, outbox], outcome);
    return one === undefined
      ? null
      : `the other version differs in ${one.path.replace(/^\[0\]\.?/, "node.").replace(/^\[1\]/, "outbox")}`;
  };
}

/** Simplifies the whole script and then each line, until nothing improves. */
function simplifyScript(script: Script, attempt: (candidate: Script) => Script | null, tries: Tries): Script {
  let best = script;
  const improve = (candidates: Iterable<Script>): boolean => {
    for (const candidate of candidates) {
      if (tries.over) return false;
      if (sizeOf(candidate) >= sizeOf(best)) continue;
      tries.take(best.lines.length);
      const smaller = attempt(candidate);
      if (smaller === null) continue;
      best = smaller;
      return true;
    }
    return false;
  };
  for (let before: Script | null = null; before !== best && !tries.over;) {
    before = best;
    while (improve(simplerScripts(best)));
    for (let i = best.lines.length - 1; i >= 0; i--) while (i < best.lines.length && improve(withSimplerLine(best, i)));
  }
  return best;
}

function* withSimplerLine(script: Script, i: number): Generator<Script> {
  for (const line of simplerLines(script.lines[i])) yield { ...script, lines: script.lines.with(i, line) };
}

/** Ranks scripts by number of lines, then by the size of their values. */
function sizeOf({ nodes, lines }: Script): number {
  return 1e6 * lines.length + complexityOf(lines) + complexityOf(nodes);
}

/** Runs a property over the steps of a script. */
export class PropertyRunner {
  readonly #stepCheck: StepCheck | null;
  readonly #checks: readonly Check[];
  readonly #hosts: readonly ScriptHost[];

  constructor(nodes: readonly Node[], property: StepCheck | Check | readonly Check[]) {
    this.#stepCheck = typeof property === "function" ? property : null;
    this.#checks = typeof property === "function" ? [] : [property].flat();
    this.#hosts = nodes.map((node) => new ScriptHost(node));
    for (const host of this.#hosts) {
      this.#guarded((check) => check.started?.(host, host.node, outboxOfStart(host.node), this.#cluster));
    }
  }

  see(happened: ScriptStep | ScriptStart): string | null {
    return "outbox" in happened
      ? this.stepped({ ...happened, message: happened.line.message })
      : this.restarted(happened.node);
  }

  restarted(node: Node): string | null {
    const host = this.#hosts.find(({ id }) => id === node.id);
    if (host === undefined) return null;
    host.node = node;
    host.incarnation++;
    return this.#guarded((check) => {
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
    return this.#guarded((check) => {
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

  #guarded(show: (check: Check) => void): string | null {
    try {
      this.#checks.forEach((check) => show(check));
      return null;
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
  }
}

/** A script has only the state that `start` has returned. */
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

// ---- Simpler ----
// Generates simpler scripts, whose states and messages have smaller values.

/** Scripts that are simpler than `script` as a whole, the simplest first. */
export function* simplerScripts(script: Script): Generator<Script> {
  const fresh = script.nodes.map(asFreshNode);
  if (fresh.some((node, i) => node !== script.nodes[i])) yield { ...script, nodes: fresh };
  const terms = termsIn(script);
  const ranks = new Map(terms.map((term, i) => [term, i]));
  if (terms.some((term, i) => term !== i)) yield mapTerms(script, (term) => ranks.get(term) ?? term);
  for (let i = terms.length - 1; i > 0; i--) {
    const lower = terms[i - 1];
    const term = terms[i];
    if (term > lower + 1) yield mapTerms(script, (other) => other >= term ? other - (term - lower - 1) : other);
  }
  yield mapLines(script, (message) => withEmptyPayloads(message));
}

/** Lines that are simpler than `line`, the simplest first. */
export function* simplerLines(line: ScriptLine): Generator<ScriptLine> {
  if (line.type === "started") return;
  for (const value of simplerValues(line.message)) {
    const message = asMessage(line.message, value);
    if (message !== null) yield { ...line, message };
  }
}

/** A measure of complexity, by which simpler values rank lower. */
export function complexityOf(value: unknown): number {
  if (typeof value === "number") return Number.isFinite(value) ? 1 + Math.log2(1 + Math.abs(value)) : 1;
  if (typeof value !== "object" || value === null) return 1;
  if (isInstance(value, Uint8Array)) return 1 + value.length;
  if (value instanceof Log) return complexityOf([value.snapshot, ...value.slice(value.first, value.last.index)]);
  let sum = 1;
  for (const member of Array.isArray(value) ? value : Object.values(value)) sum += complexityOf(member);
  return sum;
}

/** The node's state in a freshly bootstrapped cluster with the same voters. */
function asFreshNode(node: Node): Node {
  const { id, options, configuration } = node;
  if (!isVoter(configuration, id)) return node;
  const { voters } = configuration;
  const started = bootstrap({ id, options }, voters);
  return E.isRight(started) && complexityOf(started.right) < complexityOf(node) ? started.right : node;
}

function mapLines(script: Script, change: (message: Message) => Message): Script {
  const lines = script.lines.map((line) => line.type === "told" ? { ...line, message: change(line.message) } : line);
  return { ...script, lines };
}

function mapTerms(script: Script, change: (term: number) => number): Script {
  const nodes = script.nodes.map((node) => asNode(node, mapTermFields(node, change)));
  const changed = mapLines(script, (message) => asMessage(message, mapTermFields(message, change)) ?? message);
  return { ...changed, nodes };
}

function termsIn({ nodes, lines }: Script): readonly number[] {
  const terms = new Set<number>([0]);
  const collect = (term: number): number => {
    terms.add(term);
    return term;
  };
  for (const node of nodes) mapTermFields(node, collect);
  for (const line of lines) if (line.type === "told") mapTermFields(line.message, collect);
  return [...terms].sort((a, b) => a - b);
}

function mapTermFields(value: unknown, change: (term: number) => number): unknown {
  if (typeof value !== "object" || value === null || isInstance(value, Uint8Array)) return value;
  if (value instanceof Log) {
    const moved = (id: { readonly term: number }) => ({ ...id, term: change(id.term) });
    const { index, term } = value.snapshot;
    return Log.of(
      { index, term: change(term) },
      value.slice(value.first, value.last.index).map((entry) => ({ ...entry, ...moved(entry) })),
    );
  }
  if (Array.isArray(value)) return value.map((member) => mapTermFields(member, change));
  const changed: Record<string, unknown> = {};
  for (const [name, member] of Object.entries(value)) {
    changed[name] = name === "term" && typeof member === "number" ? change(member) : mapTermFields(member, change);
  }
  return changed;
}

function withEmptyPayloads(message: Message): Message {
  switch (message.type) {
    case "Append":
      return { ...message, entries: message.entries.map((entry) => ({ ...entry, data: NO_BYTES })) };
    case "Propose":
    case "ForwardedPropose":
      return { ...message, entries: message.entries.map((entry) => ({ ...entry, data: NO_BYTES })) };
    default: // nothing else carries commands
      return message;
  }
}

/** Yields copies of `value` with one field simplified. Sender and receiver are kept. */
function* simplerValues(value: unknown, name = ""): Generator<unknown> {
  if (typeof value === "number") {
    if (FIXED_FIELDS.has(name)) return;
    const least = name === "term" ? 1 : 0; // term 0 would mean that the message has no term
    for (const smaller of new Set([least, 1, Math.floor(value / 2), Math.floor(value) - 1])) {
      if (smaller >= least && smaller < value) yield smaller;
    }
    return;
  }
  if (typeof value !== "object" || value === null) return;
  if (isInstance(value, Uint8Array)) {
    if (value.length > 0) yield NO_BYTES;
    if (value.length > 1) yield value.slice(0, value.length >> 1);
    return;
  }
  if ("_tag" in value && value._tag === "Some" && "value" in value) {
    yield O.none;
    for (const inner of simplerValues(value.value, name)) yield O.some(inner);
    return;
  }
  if (Array.isArray(value)) {
    if (value.length > 1) yield value.slice(0, 1);
    for (let i = value.length - 1; i >= 0; i--) yield value.toSpliced(i, 1);
    for (let i = 0; i < value.length; i++) for (const inner of simplerValues(value[i])) yield value.with(i, inner);
    return;
  }
  const isEntry = "data" in value && "index" in value; // entries must stay consecutive
  for (const [key, member] of Object.entries(value)) {
    if (isEntry && key !== "data") continue;
    for (const inner of simplerValues(member, key)) yield { ...value, [key]: inner };
  }
}

const FIXED_FIELDS: ReadonlySet<string> = new Set(["from", "to", "id", "node", "size", "transferee", "peer"]);

/** Returns `value` if it has the fields of `original`. */
function asMessage<M extends Message>(original: M, value: unknown): M | null {
  return hasFieldsOf(original, value) ? value : null;
}

function asNode(original: Node, value: unknown): Node {
  return hasFieldsOf(original, value) ? value : original;
}

function hasFieldsOf<A extends object>(original: A, value: unknown): value is A {
  return typeof value === "object" && value !== null && Object.keys(original).every((name) => name in value);
}
