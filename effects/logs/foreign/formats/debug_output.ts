// Separates a log's messages from debug output that prints some of them again, in another form.
import { type Events, isUnreadable, type LogEvent, unreadable } from "../../events/log_event.ts";
import { type LoggedRpc, RPC_FORMS, type RpcForm } from "../../events/logged_rpc.ts";
import { kindsOf, rpcOf, rpcsIn } from "./rpc_lists.ts";

/** The events of each file without its debug output. A file that has no complete form of its own gets that of the others. */
export function withoutDebugOutput(files: readonly Events[]): readonly Events[] {
  const kinds = files.map((events) => kindsOf(rpcsIn([events])));
  return files.map((events, i) =>
    messageFilter((completeForm(kinds[i]) ?? "loose") === "loose" ? kinds.flat() : kinds[i])(events)
  );
}

/** The first form in which the log has both requests and responses. */
function completeForm(rpcs: readonly LoggedRpc[]): RpcForm | undefined {
  return RPC_FORMS.find((form) =>
    (["request", "response"] as const).every((part) => rpcs.some((rpc) => rpc.form === form && rpc[part] !== null))
  );
}

/** Returns a function that removes debug output. A line that imitates the log's messages is a damaged one instead. */
export function messageFilter(rpcs: readonly LoggedRpc[]): (events: Events) => Events {
  const form = completeForm(rpcs);
  if (form === undefined) return (events) => events;
  const members = new Set(rpcs.flatMap(({ from, request, to }) => request === null ? [] : [from, to]));
  const types = new Set(rpcs.flatMap((rpc) => rpc.form === form ? [rpc.request?.type] : []));
  const isKept = (event: LogEvent): boolean => {
    const { resembles } = event;
    const rpc = rpcOf(event);
    const isDebug = resembles?.includes(form) === false && !resembles.includes("envelope");
    if (rpc === undefined) return !(isUnreadable(event) && isDebug);
    // A node's calls to itself say nothing that its other calls do not, and a client gets only responses.
    if (rpc.form === form) return rpc.from !== rpc.to && members.has(rpc.to);
    const isUnlogged = rpc.request?.type === "InstallSnapshot" && !types.has(rpc.request.type);
    return isUnlogged ||
      (rpc.stage !== "sent" && (resembles?.includes(form) || (form === "envelope" && rpc.lacksResponse === true)));
  };
  return (events) =>
    events.filter(isKept).map((event) => (rpcOf(event)?.form ?? form) === form ? event : unreadable(event.line));
}
