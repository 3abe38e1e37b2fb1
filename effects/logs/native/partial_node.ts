// Decodes the states that people write by hand, which leave out most fields.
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
import { expandEntry, NEW_IN_ROLE, STATE_FIELD_NAMES } from "./shorthand.ts";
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
        const [field, why] = problem;
        return t.failure(value[field], t.appendContext(context, field, t.unknown), why);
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

/** Returns an invalid field and the reason, for the mistakes that the codec of a whole state would describe badly. */
function findProblem(state: Json, fresh: Json): readonly [field: string, why: string] | null {
  if (isObject(state.log) && "tail" in state.log) {
    return ["log", "JSON.stringify cannot serialize a state: write Node.encode(state) instead"];
  }
  const unknown = Object.keys(state).find((name) => !Object.hasOwn(fresh, name));
  if (unknown !== undefined) return [unknown, describeUnknownField(unknown, state, fresh)];
  const { id = fresh.id, own, role = "follower", term = 0, vote = null } = state;
  if (!ROLES.includes(role)) return ["role", `expected "follower", "candidate" or "leader", got ${previewJson(role)}`];
  if (vote !== null && typeof vote !== "number") {
    return ["vote", `votedFor must be a node id or null, got ${previewJson(vote)}`];
  }
  if (own !== NEW_IN_ROLE || role === "preCandidate") return null;
  if (term === 0) return ["term", `a ${role} has started an election, so its currentTerm must be at least 1`];
  if (vote !== null && vote !== id) return ["vote", `a ${role} has voted for itself, so votedFor must be ${id}`];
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
  const within = (name: string): unknown =>
    isObject(value[name]) && isObject(fresh[name]) ? { ...fresh[name], ...value[name] } : value[name] ?? fresh[name];
  // Handwritten entries are durable unless `stable` says otherwise.
  const stable = isObject(log) && Array.isArray(log.entries) ? Number(log.index ?? 0) + log.entries.length : 0;
  return {
    ...fresh,
    stable,
    ...value,
    options: within("options"),
    configuration: within("configuration"),
    election: within("election"),
    log: log ?? fresh.log,
  };
}

/** An entry's term defaults to the node's term. */
function withTerm(entry: unknown, term: unknown): unknown {
  if (typeof entry === "string") return { term, data: entry };
  return isObject(entry) ? { term, ...entry } : entry;
}
