// Decodes the node states that people write by hand in a message log, such as `{"role":"leader","term":3,"log":["a"]}`.
// Every omitted field gets the value that a newly bootstrapped node has. Common mistakes get their own error messages.
//
// `shorthand.ts` has already renamed the paper's fields. Where a candidate or leader lacks `own`, its role-specific
// state, it has set that field to `NEW_IN_ROLE`, and the node is built as if it had just taken that role.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import type * as core from "../../../core/node.ts";
import type { Options } from "../../../core/options.ts";
import { becomeLeader } from "../../../core/roles.ts";
import { bootstrap, type StartError } from "../../../core/start.ts";
import type { JsonCodec } from "../../json/values.ts";
import { expandEntry } from "./shorthand.ts";
import { NEW_IN_ROLE, STATE_FIELD_NAMES } from "./plain_spelling.ts";
import { closestName } from "../../../core/arguments/closest_name.ts";
import { isObject, previewJson } from "../../json/struct.ts";
import { Node } from "../../recorder/mod.ts";

interface BootstrapArguments {
  readonly id: NodeId;
  readonly voters: readonly NodeId[];
  readonly options: Options;
}

/** A freshly bootstrapped node. */
export function newNode({ id, options, voters }: BootstrapArguments): Either<string, Node> {
  return pipe(bootstrap({ id, options }, voters), E.mapLeft((error) => describeStartError(id, error)));
}

/** Returns a codec for partial states such as `{"term":3,"log":["a"]}`. Omitted fields come from the new `node`. */
export function partialNodeCodec(node: Node): JsonCodec<Node> {
  const fresh = Node.encode(node);
  return new t.Type<Node, unknown>(
    "a state",
    Node.is,
    (value, context) => {
      if (!isObject(value) || !isObject(fresh)) return t.failure(value, context, "a state must be an object");
      const problem = findProblem(value, fresh);
      if (problem !== null) {
        return t.failure(value[problem.field], t.appendContext(context, problem.field, t.unknown), problem.why);
      }
      if (value.own !== NEW_IN_ROLE) return Node.validate(withDefaults(value, fresh), context);
      return pipe(
        Node.validate(withDefaults({ ...value, role: "follower", own: null }, fresh), context),
        E.map((follower) => withRole(follower, value.role)),
      );
    },
    Node.encode,
  );
}

function describeStartError(id: NodeId, error: StartError): string {
  return error.type === "DuplicateId"
    ? `"nodes" lists node ${error.id} twice`
    : `node ${id} cannot start with this configuration (${error.type})`;
}

type Json = Readonly<Record<string, unknown>>;

const ROLES: readonly unknown[] = ["follower", "preCandidate", "candidate", "leader"];

interface FieldProblem {
  readonly field: string;
  readonly why: string;
}

/** Finds the mistakes that the codec of a whole state would describe badly. `fresh` is the JSON of a new node. */
function findProblem(state: Json, fresh: Json): FieldProblem | null {
  if (isObject(state.log) && "tail" in state.log) {
    return { field: "log", why: "JSON.stringify cannot serialize a state: write Node.encode(state) instead" };
  }
  const unknown = Object.keys(state).find((name) => !Object.hasOwn(fresh, name));
  if (unknown !== undefined) return { field: unknown, why: describeUnknownField(unknown, state, fresh) };

  const { id = fresh.id, own, role = "follower", term = 0, vote = null } = state;
  if (!ROLES.includes(role)) {
    return { field: "role", why: `expected "follower", "candidate" or "leader", got ${previewJson(role)}` };
  }
  if (vote !== null && typeof vote !== "number") {
    return { field: "vote", why: `votedFor must be a node id or null, got ${previewJson(vote)}` };
  }

  if (own !== NEW_IN_ROLE || role === "preCandidate") return null;
  if (term === 0) {
    return { field: "term", why: `a ${role} has started an election, so its currentTerm must be at least 1` };
  }
  if (vote !== null && vote !== id) {
    return { field: "vote", why: `a ${role} has voted for itself, so votedFor must be ${id}` };
  }
  return null;
}

function describeUnknownField(name: string, state: Json, fresh: Json): string {
  if (name === "nextIndex" || name === "matchIndex") {
    return "leave it out. A leader starts as after its election, and learns nextIndex and matchIndex from responses";
  }
  const field = STATE_FIELD_NAMES.get(name);
  if (field !== undefined && field in state) return `it means the same as "${field}", so give only one of them`;
  const closest = closestName(name, [...STATE_FIELD_NAMES.keys(), ...Object.keys(fresh)]);
  return closest === undefined
    ? "a state has no such field. The usual ones are id, role, currentTerm, votedFor, log, commitIndex and lastApplied"
    : `a state has no such field. Did you mean "${closest}"?`;
}

/** Gives a follower its stated role, as if it had just taken that role in its current term. */
function withRole(follower: Node, role: unknown): Node {
  const own = [{ from: follower.id, granted: true }];
  if (role === "preCandidate") return { ...follower, role, own };
  const candidate: core.Candidate = { ...follower, role: "candidate", vote: O.some(follower.id), own };
  return role === "leader" ? becomeLeader(candidate) : candidate;
}

function withDefaults(value: Json, fresh: Json): unknown {
  const term = value.term ?? fresh.term;
  const log = Array.isArray(value.log)
    ? { term: 0, entries: value.log.map((one) => withTerm(expandEntry(one), term)) }
    : value.log;
  const mergedField = (name: string): unknown =>
    isObject(value[name]) && isObject(fresh[name]) ? { ...fresh[name], ...value[name] } : value[name] ?? fresh[name];
  // Handwritten entries are durable unless `stable` says otherwise.
  const stable = isObject(log) && Array.isArray(log.entries) ? Number(log.index ?? 0) + log.entries.length : 0;
  return {
    ...fresh,
    stable,
    ...value,
    options: mergedField("options"),
    configuration: mergedField("configuration"),
    election: mergedField("election"),
    log: log ?? fresh.log,
  };
}

/** An entry's term defaults to the node's term. */
function withTerm(entry: unknown, term: unknown): unknown {
  if (typeof entry === "string") return { term, data: entry };
  return isObject(entry) ? { term, ...entry } : entry;
}
