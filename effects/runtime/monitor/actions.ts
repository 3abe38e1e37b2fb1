// The routes with which an operator changes a cluster, for RaftKV and for a monitor with `admin`. Each responds when the change is
// complete. After a timeout, the change may still complete.
import * as E from "fp-ts/lib/Either.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import { badRequest, type HttpProblem, problem, quote } from "../http/http_problem.ts";
import { both, enumParameter, parseQuery } from "../http/query_string.ts";
import { jsonReply } from "../http/reply.ts";
import { exactly } from "../../base/input/json.ts";
import { callNode, type NodeCall } from "./service.ts";
import type { MemberChanges, RaftNode, RequestOptions } from "../node/contract/raft_node.ts";
import type { Address } from "../storage/storage.ts";
import { parseAddress } from "../transport/address.ts";
import { optionsOf, withJson } from "../http/json_body.ts";
import type { HttpResult } from "./status.ts";

/** The methods of a node that these routes use. A program's own wrapper of a RaftKV node may lack the optional ones. */
export type OperatedNode =
  & Pick<AnyNode, "changeMembers" | "id" | "status" | "transferLeadership">
  & Partial<Pick<AnyNode, "resetTime">>;

type AnyNode = RaftNode<never, unknown, never, unknown>;
type ActionCall = NodeCall<OperatedNode>;

const MAX_JSON_SIZE = 65_536;

/** A new member may take hours to catch up, and a migration to run. */
const MAX_ACTION_MS = 86_400_000;

/** Peer addresses by node id. */
type AddressesBody = Readonly<Record<string, Address>>;

interface ChangesBody {
  readonly add?: AddressesBody;
  readonly learners?: AddressesBody;
  readonly promote?: readonly NodeId[];
  readonly remove?: readonly NodeId[];
}

interface TransferBody {
  readonly to?: NodeId;
}

interface RepairBody {
  readonly from: NodeId;
}

export function postMembers(call: ActionCall): HttpResult {
  return withJson(withLongTimeout(call), ChangesBody, MAX_JSON_SIZE, (body, options) => {
    const changes = changesOf(body);
    return isEmpty(changes) ? TE.left(NO_CHANGE) : changeMembers(call, changes, options);
  }, ["force"]);
}

export function postRelease(call: NodeCall<Pick<AnyNode, "id" | "release" | "status">>): HttpResult {
  const previous = call.service.node.status().machine?.version;
  return pipe(
    TE.fromEither(optionsOf(withLongTimeout(call))),
    TE.flatMap((options) =>
      callNode(call, "write", (node) => node.release(options), (version) => E.right(jsonReply({ previous, version })))
    ),
  );
}

/** The response is a success even if a member has not finished, which its body says. */
export function postErase(call: NodeCall<Pick<AnyNode, "erase" | "id" | "status">>): HttpResult {
  return pipe(
    TE.fromEither(optionsOf(withLongTimeout(call))),
    TE.flatMap((options) =>
      callNode(call, "write", (node) => node.erase(options), (erasure) => E.right(jsonReply(erasure)))
    ),
  );
}

/** Unlike the other routes, it changes only the node that gets the request, and responds when the repair has started. */
export function postRepair(call: NodeCall<Pick<AnyNode, "id" | "repairFrom" | "status">>): HttpResult {
  const repairFrom = call.service.node.repairFrom?.bind(call.service.node);
  if (repairFrom === undefined) return TE.left(problem(501, "NotUnderstood", "This node has no repairFrom method."));
  const { id } = call.service.node;
  return withJson(
    withLongTimeout(call),
    RepairBody,
    MAX_JSON_SIZE,
    ({ from }) => callNode(call, "write", () => repairFrom(from), () => E.right(jsonReply({ id, from }))),
  );
}

export function deleteMember(call: ActionCall): HttpResult {
  const [idText] = call.parts;
  const memberId = pipe(parseId(idText), E.fromNullable(invalidId(idText)));
  return pipe(
    both(optionsOf(call, ["force"]), memberId),
    E.match(TE.left, ([options, id]) => changeMembers(call, { remove: [id] }, options)),
  );
}

export function postTransfer(call: ActionCall): HttpResult {
  return withJson(call, TransferBody, MAX_JSON_SIZE, ({ to }, options) =>
    callNode(
      call,
      "write",
      (node) => node.transferLeadership(to, options),
      (leader) => E.right(jsonReply({ leader })),
    ));
}

export function postTimeReset(call: ActionCall): HttpResult {
  const resetTime = call.service.node.resetTime?.bind(call.service.node);
  if (resetTime === undefined) return TE.left(problem(501, "NotUnderstood", "This node has no resetTime method."));
  return pipe(
    optionsOf(call),
    E.match(
      TE.left,
      (options) => callNode(call, "write", () => resetTime(options), (time) => E.right(jsonReply({ time }))),
    ),
  );
}

/** Lets `timeoutMs` exceed the server's limit for ordinary requests. */
function withLongTimeout<Node>(call: NodeCall<Node>): NodeCall<Node> {
  const { service } = call;
  return { ...call, service: { ...service, limits: { ...service.limits, maxTimeoutMs: MAX_ACTION_MS } } };
}

function changeMembers(call: ActionCall, changes: MemberChanges, options: RequestOptions): HttpResult {
  const force = pipe(
    parseQuery(call.query, ["timeoutMs", "force"]),
    E.flatMap((parameters) => enumParameter(parameters, "force", ["false", "true"])),
  );
  if (E.isLeft(force)) return TE.left(force.left);
  return callNode(
    call,
    "write",
    (node) => node.changeMembers(force.right === "true" ? { ...changes, force: true } : changes, options),
    (configuration) => E.right(jsonReply({ configuration })),
  );
}

function changesOf({ add = {}, learners = {}, promote = [], remove = [] }: ChangesBody): MemberChanges {
  return { add: addressesOf(add), learners: addressesOf(learners), promote, remove };
}

function isEmpty({ add, learners, promote, remove }: MemberChanges): boolean {
  return !add?.size && !learners?.size && !promote?.length && !remove?.length;
}

function addressesOf(body: AddressesBody): ReadonlyMap<NodeId, Address> {
  return new Map(Object.entries(body).map(([id, address]) => [Number(id), address]));
}

function parseId(text: string): NodeId | undefined {
  return ID.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : undefined;
}

const ID = /^[1-9]\d{0,15}$/;

const Id: t.Type<NodeId> = new t.Type(
  "NodeId",
  (value): value is NodeId => Number.isSafeInteger(value) && typeof value === "number" && value > 0,
  (value, context) => Id.is(value) ? t.success(value) : t.failure(value, context),
  t.identity,
);

const AddressesBody: t.Type<AddressesBody> = new t.Type(
  "{id: host:port}",
  isAddresses,
  (value, context) => isAddresses(value) ? t.success(value) : t.failure(value, context),
  t.identity,
);

function isAddresses(value: unknown): value is AddressesBody {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false;
  return Object.entries(value).every(([id, address]) =>
    parseId(id) !== undefined && typeof address === "string" && E.isRight(parseAddress(address))
  );
}

const ChangesBody: t.Type<ChangesBody> = exactly("MemberChanges", {}, {
  add: AddressesBody,
  learners: AddressesBody,
  promote: t.readonlyArray(Id),
  remove: t.readonlyArray(Id),
});

const TransferBody: t.Type<TransferBody> = exactly("Transfer", {}, { to: Id });

const RepairBody: t.Type<RepairBody> = exactly("Repair", { from: Id }, {});

const invalidId = (id: string): HttpProblem =>
  badRequest(`The member id must be a positive integer, got ${quote(id)}.`);
const NO_CHANGE = badRequest("The request body must name a node in add, learners, promote or remove.");
