// Separates a log's messages from debug output that prints some of them again, in another form.
//
// A program may log each RPC as `{"request":…,"response":…}`, and also print `got AppendEntries {…}` in a handler.
// Counting both would duplicate messages. So the log is read in only one `RpcForm`, its main form: the first in which
// it has both requests and responses.
import { type Events, isUnreadable, type LogEvent, unreadable } from "../../events/log_event.ts";
import { type LoggedRpc, RPC_FORMS, type RpcForm } from "../../events/logged_rpc.ts";
import { kindsOf, rpcOf, rpcsIn } from "./rpc_lists.ts";

/** The events of each file without its debug output. A file without a clear main form gets that of all files. */
export function withoutDebugOutput(files: readonly Events[]): readonly Events[] {
  const kinds = files.map((events) => kindsOf(rpcsIn([events])));
  return files.map((events, i) => {
    const ownForm = mainFormOf(kinds[i]);
    const hasClearForm = ownForm !== undefined && ownForm !== "loose";
    const filter = messageFilter(hasClearForm ? kinds[i] : kinds.flat());
    return filter(events);
  });
}

function mainFormOf(rpcs: readonly LoggedRpc[]): RpcForm | undefined {
  return RPC_FORMS.find((form) => {
    const inForm = rpcs.filter((rpc) => rpc.form === form);
    return inForm.some(({ request }) => request !== null) && inForm.some(({ response }) => response !== null);
  });
}

/**
 * Returns a function that removes debug output from the log that has `rpcs`. A line in another form that may be a lost
 * message is not removed, but marked as unreadable.
 */
export function messageFilter(rpcs: readonly LoggedRpc[]): (events: Events) => Events {
  const form = mainFormOf(rpcs);
  if (form === undefined) return (events) => events;
  const members = new Set(rpcs.flatMap(({ from, request, to }) => request === null ? [] : [from, to]));
  const hasSnapshots = rpcs.some((rpc) => rpc.form === form && rpc.request?.type === "InstallSnapshot");

  const isKept = (event: LogEvent): boolean => {
    const rpc = rpcOf(event);
    if (rpc === undefined) return !isUnreadableDebugOutput(event, form);
    // A node's calls to itself say nothing that its other calls do not, and a client gets only responses.
    if (rpc.form === form) return rpc.from !== rpc.to && members.has(rpc.to);
    const isUnloggedSnapshot = rpc.request?.type === "InstallSnapshot" && !hasSnapshots;
    return isUnloggedSnapshot || mayBeDamagedMessage(event, rpc, form);
  };
  const markOtherForm = (event: LogEvent): LogEvent => {
    const rpc = rpcOf(event);
    return rpc === undefined || rpc.form === form ? event : unreadable(event.line);
  };
  return (events) => events.filter(isKept).map(markOtherForm);
}

/** Whether the line is unreadable, and resembles only lines that are debug output themselves. */
function isUnreadableDebugOutput(event: LogEvent, mainForm: RpcForm): boolean {
  const { resembles } = event;
  return isUnreadable(event) && resembles?.includes(mainForm) === false && !resembles.includes("envelope");
}

/** Whether an RPC that was read in another form may be the remains of a line in the main form. */
function mayBeDamagedMessage({ resembles }: LogEvent, rpc: LoggedRpc, mainForm: RpcForm): boolean {
  if (rpc.stage === "sent") return false;
  return resembles?.includes(mainForm) === true || (mainForm === "envelope" && rpc.lacksResponse === true);
}
