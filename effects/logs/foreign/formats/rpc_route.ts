// Finds the sender and the receiver of an RPC that another Raft has logged. In order of preference, they come from:
//
// 1. the fields `from` and `to` of the RPC or its envelopes
// 2. fields for the node that writes the line and for its peer, together with the direction of the message
// 3. an arrow in the text before the RPC, as in `S1 -> S2`
// 4. other names in that text, and the RPC's own `leaderId` or `candidateId`
import type { NodeId } from "../../../../core/entry.ts";
import { NodeNames } from "../../events/log_event.ts";
import { cached } from "../../../base/collections/cached.ts";
import { type Fields, MALFORMED, saysSent } from "./fields.ts";
import { lookUp, NAMES, pick } from "./rpc_fields.ts";
import { orNull } from "../../../base/or_null.ts";
import { isHashicorp, type Part, RPC_NAME } from "./rpc_part.ts";

const ARROW = /([\w.:-]{0,255}\w)\]? ?(->|=>|→|<-) ?\[?(\w[\w.:-]{0,255})/;
const NUMBERED_NODE = /(?:(?<![A-Z\d])S|\b[Nn]|\b(?:[Ss]erver|[Nn]ode|[Pp]eer|me|to)[ _=:#-]?[SNn]?)(\d{1,6})\b/g;
const NAMED_NODE = /\b(?:node|server|me)(?:_?id)?=([A-Za-z][\w.:-]{0,255})/i;

export interface Route {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Whether the text around the RPC shows that its sender wrote the line. */
  readonly isFromSender: boolean;
  /** Whether the line shows the message being sent or dropped, rather than delivered. */
  readonly isSent: boolean;
}

export type IdOf = (name: string) => NodeId;

/** The names of both ends, as far as they are known. */
interface Ends {
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/**
 * `prefix` is the text before the RPC. `isOneWay` means that the line has a single message, and not a whole call. Throws
 * {@linkcode MALFORMED} if an end is unknown.
 */
export function routeOf({ envelopes, fields, kind }: Part, prefix: string, idOf: IdOf, isOneWay: boolean): Route {
  const fromField = lookUp(envelopes, NAMES.from);
  // Maelstrom's envelope always names both ends, and the ids in its body may differ from those names.
  if (fromField === undefined && envelopes.some((one) => one.has("dest") && one.has("body"))) throw MALFORMED;

  const isSent = isOutgoing(envelopes, prefix);
  const arrow = arrowIn(prefix);
  const stated = statedEnds(envelopes, prefix, isSent);
  const statedTo = stated.to ?? arrow?.to;

  // `S2` in the prefix and `LeaderId:2` in the request are the same node.
  const senderId = lookUp([fields], kind === "response" ? NAMES.responder : NAMES.sender);
  const isNumbered = /^\d+$/.test(senderId ?? "") && fromField === undefined;
  const { isFromSender, to: toName } = statedTo === undefined
    ? receiverInText(namesBeforeRpc(prefix, isNumbered), senderId)
    : { to: statedTo, isFromSender: arrow?.pointsRight === true };
  const fromName = stated.from ?? arrow?.from ?? (isHashicorp(fields) ? hashicorpSender(fields) : senderId);

  const group = lookUp(envelopes, NAMES.group);
  const [from, to] = [fromName, toName].map((name) => idOf(qualifiedName(isNumbered ? numberIn(name) : name, group)));
  // A sender that never sets its id appears to call itself. One that names both ends may really do so.
  const namesBothEnds = fromField !== undefined || (isOneWay && arrow !== null);
  if (from === to && !namesBothEnds) throw MALFORMED;
  return { from, to, isFromSender, isSent };
}

/** The ends that the fields name: directly, or as the line's writer and its peer. */
function statedEnds(envelopes: readonly Fields[], prefix: string, isSent: boolean): Ends {
  const { peer, self } = writerAndPeer(envelopes, prefix);
  return {
    from: lookUp(envelopes, NAMES.from) ?? (isSent ? self : peer),
    to: lookUp(envelopes, NAMES.to) ?? (isSent ? peer : self),
  };
}

/**
 * Of the nodes in a line's free text, the receiver is the one that is not the sender. The first one has written the
 * line.
 */
function receiverInText(
  names: readonly string[],
  senderId: string | undefined,
): { readonly to: string | undefined; readonly isFromSender: boolean } {
  return {
    to: names.find((name) => name !== senderId) ?? names[0],
    isFromSender: names.length > 1 && names[0] === senderId,
  };
}

function isOutgoing(envelopes: readonly Fields[], prefix: string): boolean {
  if (saysSent(prefix) || /\bdrop/i.test(prefix)) return true;
  return /^(?:sen[dt]|out|tx$|drop)/i.test(lookUp(envelopes, NAMES.direction) ?? "");
}

/** The node that writes the line, and the other end. Inside an envelope, the RPC's own fields do not count. */
function writerAndPeer(envelopes: readonly Fields[], prefix: string): Record<"peer" | "self", string | undefined> {
  const outer = envelopes.length > 1 ? envelopes.slice(0, -1) : envelopes;
  return { self: lookUp(outer, NAMES.self) ?? NAMED_NODE.exec(prefix)?.[1], peer: lookUp(outer, NAMES.peer) };
}

function arrowIn(prefix: string): Ends & { readonly pointsRight: boolean } | null {
  const match = ARROW.exec(prefix);
  if (match === null) return null;
  const [, left, arrow, right] = match;
  return arrow === "<-" ? { from: right, to: left, pointsRight: false } : { from: left, to: right, pointsRight: true };
}

/** Reduces `S2` or `node-2:` to `2`. */
function numberIn(name: string | undefined): string | undefined {
  return name?.replace(/^[A-Za-z]+[-_]?(\d+):?$/, "$1");
}

/** Nodes of different Raft groups may have the same name, so the group becomes a part of it. */
function qualifiedName(name: string | undefined, group: string | undefined): string {
  if (name === undefined) throw MALFORMED;
  return group === undefined ? nodeName(name) : `${group.replace(/\W/g, "")}/${nodeName(name)}`;
}

/** The nodes that a line's free text names: all numbered ones such as `S2`, or else the word before the RPC's name. */
function namesBeforeRpc(prefix: string, isNumbered: boolean): readonly string[] {
  const numbers = Array.from(prefix.matchAll(NUMBERED_NODE), ([, number]) => number);
  if (isNumbered && numbers.length > 0) return numbers;
  const word = /([\w.:-]{0,255}\w)\]?:? $/.exec(prefix.slice(0, Math.max(0, prefix.search(RPC_NAME))))?.[1];
  // An ordinary word, or the name of a source file, is not a node.
  const isName = isNumbered ? /^\d+$/ : /^(?![A-Za-z]{3,}$)(?!.*\.go\b)/;
  return word !== undefined && isName.test(word) ? [word] : [];
}

/** Whether `routeOf` would succeed. It uses temporary ids, because the log's `idOf` would add a node for each name. */
export function hasRoute(part: Part, prefix: string, isOneWay: boolean): boolean {
  const names = new NodeNames();
  return orNull(() => routeOf(part, prefix, names.idOf, isOneWay)) !== null;
}

const nodeName = cached((text) => {
  if (!/^[^\p{C}]{1,255}$/u.test(text)) throw MALFORMED;
  return text.replace(/:$/, "");
});

/** hashicorp/raft sends its id as bytes: base64 in JSON, and a list of numbers in `%+v`. */
function hashicorpSender(fields: Fields): string | undefined {
  const header = fields.get("rpcheader")?.[0];
  const values = (header instanceof Map ? header : fields).get("id") ?? pick(fields, NAMES.sender) ?? [];
  if (values.length > 1) return String.fromCharCode(...values.slice(0, 255).map(Number));
  return typeof values[0] === "string" ? decodedId(values[0]) : undefined;
}

const decodedId = cached((base64) => orNull(() => atob(base64)) ?? undefined);
