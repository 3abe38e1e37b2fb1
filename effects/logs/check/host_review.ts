// Runs the checks that only a log of `recordLog` allows, because it has every input of its nodes. `HostCheck` compares
// each host with its contract, `DeploymentCheck` looks for mistakes in the setup, and `JointRestart` notices nodes that
// restart together. `native_check.ts` passes it the replayed steps.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { HostCheck, type HostHint } from "../fold/host_contract/host_check.ts";
import { hintKindOf } from "../fold/host_contract/rules.ts";
import type { Hint, LogEvent } from "../events/log_event.ts";
import type { GroupOptions, GroupResult } from "./group_options.ts";
import { JointRestart } from "./joint_restart.ts";
import type { LogStep } from "../fold/log_fold.ts";
import type { LoggedState } from "../fold/state_kind.ts";
import type { LostSteps } from "../fold/host_contract/lost_steps.ts";
import { LostSends } from "./lost_sends.ts";
import { OddTicks } from "./odd_ticks.ts";
import { TickPace } from "./tick_pace.ts";
import { DeploymentCheck, hintOfDuplicateId } from "./deployment_check.ts";

/** How far the replay of a log can be trusted. */
interface ReplayQuality {
  /** Whether the log begins in another state than the replay, so that no replayed state is exact. */
  readonly hasWrongStart: boolean;
  /** Whether some logged message differs from the reducer's. */
  readonly hasDifference: boolean;
  readonly hasLostSteps: boolean;
}

/** Waits are measured in ticks. Where ticks come too fast, that is the broken rule, and not what seems to be late. */
function withPaceAsCause(hints: readonly HostHint[], fastTicks: Hint): readonly Hint[] {
  const others = hints.filter(({ finding }) => !finding.dependsOnPace);
  return others.length === hints.length ? hints : [...others, { ...fastTicks, kind: hintKindOf("tickPace") }];
}

/** Its public fields are those of the same names in `GroupResult`, and are final after `finish`. */
export class HostReview {
  hostHints: readonly Hint[] = [];
  deploymentHints: readonly Hint[] = [];
  shell: GroupResult["shell"];
  duplicateId: GroupResult["duplicateId"];
  readonly #options: GroupOptions;
  readonly #lostSteps: LostSteps | null;
  readonly #hostCheck: HostCheck;
  readonly #deployment = new DeploymentCheck();
  readonly #lostSends = new LostSends();
  readonly #oddTicks = new OddTicks();
  readonly #tickPace: TickPace;
  readonly #jointRestart = new JointRestart();

  /** `lostSteps` is null unless the lines are numbered. */
  constructor(options: GroupOptions, lostSteps: LostSteps | null) {
    this.#options = options;
    this.#lostSteps = lostSteps;
    this.#hostCheck = new HostCheck(options.origin.kind === "joined", lostSteps);
    this.#tickPace = new TickPace(options.origin.kind !== "joined");
  }

  get jointRestartLine(): GroupResult["jointRestartLine"] {
    return this.#jointRestart.line;
  }

  /** Whether a host has stepped a node in an outdated state, which looks like lost steps. */
  get hasOldState(): boolean {
    return this.#hostCheck.hasOldState;
  }

  /** Call for each event, with the state of its node before it. */
  takeEvent(event: LogEvent, state: Node | undefined): void {
    const { happened, line, node } = event;
    this.#jointRestart.take(event, state);
    if (happened.kind === "malformed") this.#hostCheck.steppedWrongly(node, happened.malformed, line);
  }

  started({ isRepeated, state }: LoggedState, line: number): void {
    this.#hostCheck.started(state, line, isRepeated);
    this.#deployment.started(state, isRepeated);
    if (!isRepeated) this.#oddTicks.restarted(state.id, line);
  }

  stepped(step: LogStep): void {
    this.#hostCheck.stepped(step);
    this.#deployment.stepped(step);
    if (this.#deployment.shell !== undefined) return;
    this.#lostSends.stepped(step);
    this.#tickPace.stepped(step);
    this.#oddTicks.stepped(step);
  }

  /** Call once the replayed states may be wrong, because they would then blame a correct host. */
  stopHostCheck(): void {
    this.#hostCheck.stop();
  }

  /** Returns a note for each node whose restarts could not be checked. */
  finish({ hasDifference, hasLostSteps, hasWrongStart }: ReplayQuality): readonly string[] {
    const found = this.#hostCheck.finish().filter(({ finding }) =>
      !hasWrongStart || finding.mistake.kind === "malformed-input"
    );
    const fastTicks = this.#tickPace.finish();
    this.hostHints = fastTicks === null ? found : withPaceAsCause(found, fastTicks);
    this.shell = this.#deployment.shell;
    this.duplicateId = this.#findDuplicateId();
    if (this.duplicateId !== undefined) {
      this.deploymentHints = [hintOfDuplicateId(this.duplicateId)];
    } else if (!hasLostSteps && !hasDifference && this.hostHints.length === 0) {
      this.deploymentHints = [
        ...this.#deployment.shellHints(),
        ...this.#lostSends.finish(),
        ...fastTicks ? [fastTicks] : [],
        ...this.#oddTicks.finish(),
      ];
    }
    return [...this.#lostSteps?.doubted ?? []].map((node) => this.#describeUncheckedRestarts(node));
  }

  /** Finds two processes that ran as one node, unless the order of the lines proves that one has followed the other. */
  #findDuplicateId(): GroupResult["duplicateId"] {
    const found = this.#deployment.duplicateId();
    if (found === null) return undefined;
    const { isNumbered, numbered } = this.#options;
    const isOrdered = isNumbered && !numbered?.unordered.has(found.node);
    return isOrdered ? undefined : found;
  }

  #describeUncheckedRestarts(node: NodeId): string {
    return node === this.duplicateId?.node
      ? `Two processes seem to have run as node ${node} at once, so its restarts were not checked.`
      : `Node ${node} seems to lose state at a restart, but the order of its processes is in doubt. ` +
        "Record with `now: Date.now`, or keep all lines of that node in one file, in their order.";
  }
}
