// Records what the host under test does while `node_run.ts` drives it, and checks that record against the rules for hosts
// ("host-rule-N"). The recorded node is the one whose message log is being repeated.
import { DEFAULT_OPTIONS, isConfChange, type Node, type Outbox, type Step, step } from "../../../core/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { type Message, recordLog } from "../../recorder/mod.ts";
import { type Findings, findingsIn, type HostHint, isHostHint } from "../../logs/mod.ts";
import { orThrow } from "../../base/problem.ts";
import { type HostProcess, keyOf } from "./host_process.ts";

export function hostHintsIn({ hints }: Findings): readonly HostHint[] {
  return hints.filter(isHostHint);
}

export class HostRecord {
  /** The host's simulated disk, which survives restarts. */
  readonly store = new Map<string, unknown>();
  /** The keys of the peers' messages that the recorded node has accepted, and that the host was given. */
  readonly accepted = new Set<string>();
  /** Whether the host has written to its store after it had started. */
  usesStore = false;
  latestState: Node | undefined;
  readonly #log = recordLog();
  readonly #changes: Map<string, string>;
  #firstState: Node | undefined;
  /** The broken rules that the log of one node cannot show. */
  #earlyMessage: string | null = null;
  #divergentChange: string | null = null;
  #needsStore = false;
  #hearsPeers = false;

  /** `changes` has the results of the membership changes on all nodes. */
  constructor(changes: Map<string, string>) {
    this.#changes = changes;
  }

  /** Whether the reducer has asked for a synced write, but the store has stayed empty. */
  get hidesWrites(): boolean {
    return this.#needsStore && this.store.size === 0;
  }

  /** Runs the reducer for the host, and logs the step. */
  step(process: HostProcess, before: Node, message: Message): Step {
    // A peer's message can answer something that only the recorded node has sent. The network then loses it.
    const isLost = isFromPeer(message) && this.accepted.has(keyOf(message)) && hasObjection(step(before, message)[1]);
    const [after, outbox]: Step = isLost ? [before, []] : this.#log.step(before, message);
    process.stepped(message, outbox);
    this.#firstState ??= before;
    this.latestState = after;
    this.#hearsPeers ||= isFromPeer(message);
    this.#needsStore ||= outbox.some((effect) => effect.type === "Persist" && effect.sync);
    if (message.type === "ApplyConfChange") this.#checkChange(before, after);
    return [after, outbox];
  }

  sent(process: HostProcess, message: Message): void {
    if (!process.waitsForWrite(message)) return;
    this.#earlyMessage ??= `host-rule-2: the host sends ${keyOf(message)} before the write that it waits for.`;
  }

  /** The first mistake in the host's new log. The timing of ticks is not the host's, because they come from the old log. */
  firstHint(): HostHint | undefined {
    if (this.#log.lines.length === 0) return undefined;
    const hints = hostHintsIn(orThrow(findingsIn(this.#log.lines)));
    return hints.find(({ finding, kind }) => kind !== "host-rule-6" || finding.mistake.kind === "objection");
  }

  breachOutsideLog(): string | null {
    return this.#divergentChange ?? (this.usesStore ? this.#earlyMessage : null);
  }

  whyStartIsNotEmpty(): string | null {
    const hasTerm = (this.#firstState?.term ?? 0) > 0;
    return hasTerm ? "it starts with the data of an earlier run. Keep all its data in store." : null;
  }

  /** A host that has not followed the log has not been tested. `latest` and `recorded` are the states at the end of the log. */
  whyNotFollowed(latest: Node | undefined, recorded: Node): string | null {
    const oldData = this.whyStartIsNotEmpty();
    if (oldData !== null) return oldData;
    if (this.accepted.size > 0 && !this.#hearsPeers) {
      return "it steps no message of a peer. If it expects JSON, encode each with peerMessageFor.";
    }
    if (latest === undefined) return null;
    const hasKeptUp = latest.term >= recorded.term && latest.log.lastIndex >= recorded.log.lastIndex;
    return hasKeptUp ? null : describeWrongOption(latest, recorded);
  }

  #checkChange({ applied, commit, configuration, log }: Node, after: Node): void {
    const entry = log.slice(Math.max(applied + 1, log.first), commit).find(isConfChange);
    const key = JSON.stringify([entry?.index, entry?.term, entry?.data.join(), configuration]);
    const result = JSON.stringify(after.configuration);
    if ((this.#changes.get(key) ?? result) !== result) {
      this.#divergentChange ??= `host-rule-4: the change at index ${entry?.index} has different results on two nodes.`;
    }
    this.#changes.set(key, result);
  }
}

function describeWrongOption(node: Node, recorded: Node): string | null {
  const actual = new Map(Object.entries(node.options));
  for (const [name, value] of Object.entries(recorded.options)) {
    if (name in DEFAULT_OPTIONS && actual.get(name) !== value) {
      return `its option ${name} must be ${value} as in the log, got ${actual.get(name)}.`;
    }
  }
  return null;
}

export function hasObjection(outbox: Outbox): boolean {
  return outbox.some(({ type }) => type === "Refused" || type === "Fault");
}
