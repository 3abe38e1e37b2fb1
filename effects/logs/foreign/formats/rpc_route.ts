// Finds the sender and the receiver of a logged RPC, in its fields, its envelopes or the text before it.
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
  readonly isSent: boolean;
}

export type IdOf = (name: string) => NodeId;

export function routeOf({ envelopes, fields, kind }: Part, prefix: string, idOf: IdOf, isOneWay: boolean): Route {
  const sender = lookUp([fields], kind === "response" ? NAMES.responder : NAMES.sender);
  const isSent = saysSent(prefix) || /\bdrop/i.test(prefix) ||
    /^(?:sen[dt]|out|tx$|drop)/i.test(lookUp(envelopes, NAMES.direction) ?? "");
  const [, left, arrow, right] = ARROW.exec(prefix) ?? [];
  const outer = envelopes.length > 1 ? envelopes.slice(0, -1) : envelopes;
  const self = lookUp(outer, NAMES.self) ?? NAMED_NODE.exec(prefix)?.[1];
  const peer = lookUp(outer, NAMES.peer);
  const named = lookUp(envelopes, NAMES.from);
  // Maelstrom's envelope always names both ends, and the ids in its body may differ from those names.
  if (named === undefined && envelopes.some((one) => one.has("dest") && one.has("body"))) throw MALFORMED;
  let from: string | undefined = named ?? (isSent ? self : peer) ?? (arrow === "<-" ? right : left);
  let to: string | undefined = lookUp(envelopes, NAMES.to) ?? (isSent ? peer : self) ?? (arrow === "<-" ? left : right);
  let isFromSender = arrow !== undefined && arrow !== "<-";
  // `S2` in the prefix and `LeaderId:2` in the request are the same node.
  const isNumbered = /^\d+$/.test(sender ?? "") && named === undefined;
  if (to === undefined) {
    const names = namesBeforeRpc(prefix, isNumbered);
    to = names.find((name) => name !== sender) ?? names[0];
    isFromSender = names.length > 1 && names[0] === sender;
  }
  from ??= isHashicorp(fields) ? hashicorpSender(fields) : sender;
  if (isNumbered) [from, to] = [from, to].map((name) => name?.replace(/^[A-Za-z]+[-_]?(\d+):?$/, "$1"));
  const group = lookUp(envelopes, NAMES.group);
  const nodeOf = (name: string | undefined): NodeId => {
    if (name === undefined) throw MALFORMED;
    return idOf(group === undefined ? nodeName(name) : `${group.replace(/\W/g, "")}/${nodeName(name)}`);
  };
  const route = { from: nodeOf(from), to: nodeOf(to), isFromSender, isSent };
  // A sender that never sets its id appears to call itself. One that names both ends may really do so.
  const namesBothEnds = named !== undefined || (isOneWay && arrow !== undefined);
  if (route.from === route.to && !namesBothEnds) throw MALFORMED;
  return route;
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

/** It uses ids of its own, because the log's `idOf` would add a node for each name. */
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
