// The README's shell, with ticks and proposals, and with one of the mistakes that its readers make.
import * as O from "fp-ts/lib/Option.js";
import { bootstrap, DEFAULT_OPTIONS as options, type Message, type Node, proposal, start } from "../../../core/mod.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { recordLog } from "../../../effects/recorder/mod.ts";
import { right } from "../../support/either.ts";

const IDS = [1, 2, 3];
const ROUNDS = 90;
const TICK_MS = 50;

/** What a shell may do differently from a correct one. */
export interface Mistake {
  /** What arrives in place of a message between two nodes. */
  readonly wire?: (message: Message) => unknown;
  readonly receiver?: (to: number) => number;
  readonly skips?: "Send" | "Persist" | "Apply";
  /** Whether a message of `Persist.then` is left out. */
  readonly skipsInThen?: (message: Message) => boolean;
  readonly tick?: (random: number) => unknown;
  readonly ticksPerRound?: (id: number, round: number) => number;
  readonly command?: unknown;
  readonly applied?: (index: number) => number;
  /** The state with which node 2 continues in the middle of the run. */
  readonly restart?: (node: Node) => Node;
}

export function fresh(id: number): Node {
  return right(bootstrap({ id, options }, IDS));
}

/** The node after a correct restart. */
export function restarted({ applied, commit, configuration, id, log, snapshot, term, vote }: Node): Node {
  return right(
    start({ id, options }, { hardState: O.some({ term, vote, commit }), log, snapshot, applied, configuration }),
  )[0];
}

/** The lines that the shell records. With `oneRecorder: false`, each node has a log of its own. */
export function logsOfShell(mistake: Mistake, { hasTimes = true, oneRecorder = true } = {}): readonly string[] {
  const { applied = (index) => index, receiver = (to) => to, skips, wire = (message) => message } = mistake;
  const random = seededRandom(1);
  let now = Date.UTC(2027, 0, 1);
  const logs = (oneRecorder ? [1] : IDS).map(() => recordLog({ numbered: true, ...hasTimes && { now: () => now } }));
  const nodes = IDS.map(fresh);

  function give(first: number, input: unknown): void {
    const inbox: [number, unknown][] = [[first, input]];
    for (const [id, message] of inbox) {
      const [node, outbox] = logs[(id - 1) % logs.length].step(nodes[id - 1], message as Message);
      nodes[id - 1] = node;
      const deliver = (next: Message) =>
        inbox.push("to" in next && next.to !== id ? [receiver(next.to), wire(next)] : [id, next]);
      for (const effect of outbox.filter(({ type }) => type !== skips)) {
        if (effect.type === "Send") deliver(effect.message);
        if (effect.type === "Persist") effect.then.filter((one) => !mistake.skipsInThen?.(one)).forEach(deliver);
        if (effect.type === "Apply") deliver({ type: "Applied", index: applied(effect.entries.at(-1)!.index) });
      }
    }
  }

  for (let round = 1; round <= ROUNDS; round++, now += TICK_MS) {
    for (const id of IDS) {
      for (let i = 0; i < (mistake.ticksPerRound?.(id, round) ?? 1); i++) {
        give(id, mistake.tick?.(random.next()) ?? { type: "Tick", random: random.next() });
      }
    }
    if (round === ROUNDS / 2 && mistake.restart) nodes[1] = mistake.restart(nodes[1]);
    if (round % 10 > 0) continue;
    const entries = [proposal((mistake.command ?? Uint8Array.of(round)) as Uint8Array)];
    give(nodes.find(({ role }) => role === "leader")?.id ?? 1, { type: "Propose", ticket: round, entries });
  }
  return logs.map((log) => log.text());
}
