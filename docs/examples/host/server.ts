// The HTTP API of the example. It authenticates nobody, so it must listen only on loopback.
import { unescape } from "node:querystring";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { HostFailure } from "@raftfold/raftfold/host";
import type { KeyValueHost } from "./machine.ts";
import { acceptPeer, portOf } from "./peers.ts";

/** A host limits the number of waiting requests, so a long body is proposed in parts, and each part waits for room. */
const MAX_COMMANDS_AT_ONCE = 10_000;
const MAX_WAITING_COMMANDS = 80_000;
const waiting = { commands: 0, parts: new Set<Promise<unknown>>() };

/** The replies to failures without effect. The others are replied with their type. */
const REPLIES: Partial<Record<HostFailure["type"], string>> = {
  NotLeader: "NoLeader",
  ChangeInProgress: "ConfChangePending",
  Replaced: "OutcomeUnknown",
  Timeout: "OutcomeUnknown",
};

/** Handles any request to this node. `forward` says whether the host has that option. */
export async function handle(request: Request, host: KeyValueHost, { forward = false } = {}): Promise<Response> {
  const { hostname, pathname } = new URL(request.url);
  const [, route, name] = pathname.split("/").map((part) => unescape(part));
  // Web pages can reach loopback too, directly or through a name that they control.
  const isFromWebPage = request.headers.has("origin") || (hostname !== "localhost" && hostname !== "127.0.0.1");
  if (isFromWebPage) return reply(403, "Forbidden");
  if (route === "raft" && request.headers.has("upgrade")) return acceptPeer(request, host);

  const { id, leader } = host;
  const needsLeader = !forward || route !== "kv";
  if (needsLeader && O.isSome(leader) && leader.value.id !== id) {
    return Response.redirect(`http://127.0.0.1:${portOf(leader.value.id)}${pathname}`, 307);
  }
  switch (`${request.method} /${route}`) {
    case "GET /kv":
      return await read(host, name);
    case "POST /kv":
      return await write(host, await request.text());
    case "PUT /members":
      return await changeMember(host, "addVoters", name);
    case "DELETE /members":
      return await changeMember(host, "remove", name);
    default:
      return reply(404, "NotFound");
  }
}

async function read(host: KeyValueHost, key: string): Promise<Response> {
  const wasLeader = host.node.role === "leader";
  const value = await host.read((pairs) => pairs.get(key)); // without a function, `read` would copy the whole map
  if (E.isLeft(value)) {
    return wasLeader && value.left.type === "NotLeader" ? reply(503, "SteppedDown") : refuse(value.left);
  }
  return value.right === undefined ? reply(404, "NotFound") : reply(200, value.right);
}

async function write(host: KeyValueHost, body: string): Promise<Response> {
  const commands = body.split(/\r?\n/).filter((line) => line !== "");
  const isValid = commands.length > 0 && commands.every((command) => command.includes("="));
  if (!isValid) return reply(400, "Expected KEY=VALUE");
  for (let first = 0; first < commands.length; first += MAX_COMMANDS_AT_ONCE) {
    const part = commands.slice(first, first + MAX_COMMANDS_AT_ONCE);
    const outcomes = await proposeAll(host, part);
    const failed = outcomes.find(E.isLeft);
    if (failed === undefined) continue;
    const mayTakeEffect = first > 0 || outcomes.some((outcome) => E.isRight(outcome) || outcome.left.mayTakeEffect);
    return refuse({ ...failed.left, mayTakeEffect });
  }
  return reply(200, "OK");
}

async function proposeAll(
  host: KeyValueHost,
  commands: readonly string[],
): Promise<readonly E.Either<HostFailure, unknown>[]> {
  while (waiting.commands + commands.length > MAX_WAITING_COMMANDS) await Promise.race(waiting.parts);
  waiting.commands += commands.length;
  const outcomes = Promise.all(commands.map((command) => host.propose(command))).finally(() => {
    waiting.commands -= commands.length;
    waiting.parts.delete(outcomes);
  });
  waiting.parts.add(outcomes);
  return await outcomes;
}

async function changeMember(host: KeyValueHost, type: "addVoters" | "remove", id: string): Promise<Response> {
  if (!/^[1-9]\d{0,3}$/.test(id)) return reply(404, "NotFound");
  const changed = await host.changeMembers({ [type]: [Number(id)] });
  // An unconfirmed change is committed. A leader that removes itself can never confirm that change.
  if (E.isRight(changed) || changed.left.type === "Unconfirmed") return reply(200, "OK");
  return changed.left.type === "InvalidRequest" ? reply(503, "Vetoed") : refuse(changed.left);
}

function refuse({ mayTakeEffect, type }: HostFailure): Response {
  return reply(503, mayTakeEffect ? "OutcomeUnknown" : REPLIES[type] ?? type);
}

function reply(status: number, text: string): Response {
  return new Response(`${text}\n`, { status });
}
