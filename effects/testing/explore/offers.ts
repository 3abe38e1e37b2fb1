// Lists the inputs that the environment may give a node, besides messages and election timeouts. Each costs one unit of a
// budget (`budgets.ts`). Their order decides the order of the search, and so which of two equally short traces is reported.
import type { Proposal } from "../../../core/entry.ts";
import { type Budget, type Disconnects, hasDisconnects, type Limits } from "./bounds.ts";
import type { Input } from "./input.ts";

/** Configuration changes are numbered after this, so that their tickets differ from those of proposals. */
const CHANGE_TICKET_BASE = 100;

/** An input, the budget that it costs, and the nodes that may get it. */
interface Offer {
  readonly budget: Budget;
  readonly input: Input;
  readonly receivers: "leaders" | "all";
}

type Remaining = Readonly<Record<Budget, number>>;

/** The inputs whose budget is not exhausted. Clients propose `proposals` in order. */
export function offersWithin(
  limits: Limits & Disconnects,
  remaining: Remaining,
  proposals: readonly Proposal[],
): readonly Offer[] {
  const offers = [...requests(limits, remaining, proposals), ...transportReports(limits), ...LOCAL_EVENTS];
  return offers.filter(({ budget }) => remaining[budget] > 0);
}

/** The next request of each kind that a client or an operator can make. */
function* requests(limits: Limits, remaining: Remaining, proposals: readonly Proposal[]): Generator<Offer> {
  const receivers = limits.forwarding ? "all" : "leaders";
  const nextNumber = (budget: Budget): number => limits[budget] - remaining[budget] + 1;
  const number = nextNumber("proposals");
  yield { budget: "proposals", input: { type: "propose", number, proposal: proposals[number - 1] }, receivers };
  const ticket = CHANGE_TICKET_BASE + nextNumber("changes");
  for (const change of limits.alphabet) {
    yield { budget: "changes", input: { type: "change", number: ticket, change }, receivers };
  }
  yield { budget: "reads", input: { type: "read", number: nextNumber("reads") }, receivers };
  for (const to of idsOf(limits)) yield { budget: "transfers", input: { type: "transfer", to }, receivers };
}

function transportReports(limits: Limits & Disconnects): readonly Offer[] {
  const report = (input: Input, receivers: Offer["receivers"]): Offer => ({ budget: "unreachable", input, receivers });
  const closed = report({ type: "closed" }, "all");
  if (hasDisconnects(limits)) {
    const promiseKind = report({ type: "promiseKind" }, "leaders");
    // A reset that both ends see changes two hosts, so `StateSpace` offers it.
    return limits.disconnects === "unseen" ? [closed, promiseKind] : [promiseKind];
  }
  if (limits.fastFailover) return [closed, report({ type: "leaseUse" }, "leaders")];
  return idsOf(limits).map((peer) => report({ type: "unreachable", peer }, "leaders"));
}

/** Timers, storage and faults. */
const LOCAL_EVENTS: readonly Offer[] = [
  { budget: "beats", input: { type: "beat" }, receivers: "leaders" },
  { budget: "checks", input: { type: "checkQuorum" }, receivers: "leaders" },
  { budget: "snapshots", input: { type: "snapshot" }, receivers: "all" },
  { budget: "crashes", input: { type: "crash" }, receivers: "all" },
  { budget: "corruptions", input: { type: "corrupt" }, receivers: "all" },
  { budget: "losses", input: { type: "lose" }, receivers: "all" },
];

function idsOf({ nodes, spares }: Limits): readonly number[] {
  return Array.from({ length: nodes + spares }, (_, i) => i + 1);
}
