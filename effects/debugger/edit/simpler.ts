// Generates the candidates that `shrink` tries once no more lines can be removed: scripts and lines with smaller terms,
// smaller numbers and shorter payloads. A candidate need not be valid, because `shrink` plays it before accepting it.
import * as E from "fp-ts/lib/Either.js";
import { isVoter } from "../../../core/configuration.ts";
import { NO_BYTES } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { bootstrap } from "../../../core/start.ts";
import { isInstance } from "../../base/realm.ts";
import type { Script, ScriptLine } from "./script.ts";
import { complexityOf, simplerValues } from "./simpler_values.ts";

/** Scripts that are simpler than `script` as a whole, the simplest first. */
export function* simplerScripts(script: Script): Generator<Script> {
  const fresh = script.nodes.map(asFreshNode);
  if (fresh.some((node, i) => node !== script.nodes[i])) yield { ...script, nodes: fresh };

  // Renumber all terms consecutively, or else close one gap between terms at a time.
  const terms = termsIn(script);
  const ranks = new Map(terms.map((term, i) => [term, i]));
  if (terms.some((term, i) => term !== i)) yield mapTerms(script, (term) => ranks.get(term) ?? term);
  for (let i = terms.length - 1; i > 0; i--) {
    const gap = terms[i] - terms[i - 1] - 1;
    if (gap > 0) yield mapTerms(script, (term) => term >= terms[i] ? term - gap : term);
  }

  yield mapLines(script, withEmptyPayloads);
}

/** Lines that are simpler than `line`, the simplest first. */
export function* simplerLines(line: ScriptLine): Generator<ScriptLine> {
  if (line.type === "started") return;
  for (const value of simplerValues(line.message)) {
    const message = asMessage(line.message, value);
    if (message !== null) yield { ...line, message };
  }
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
    const { index, term } = value.snapshot;
    const entries = value.slice(value.first, value.last.index);
    return Log.of({ index, term: change(term) }, entries.map((entry) => ({ ...entry, term: change(entry.term) })));
  }
  if (Array.isArray(value)) return value.map((field) => mapTermFields(field, change));
  const changed: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(value)) {
    changed[name] = name === "term" && typeof field === "number" ? change(field) : mapTermFields(field, change);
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
