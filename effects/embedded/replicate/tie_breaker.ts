// A tie-breaker: a voter of a `replicate` or `runOnLeader` cluster that runs no application code. The log of a store
// holds changes instead of actions, so it keeps a full copy without the reducer.
//
// It campaigns like any voter, because it may be the only one that has the last entries. Whenever it wins, it passes
// them and the leadership on (`core/leadership/claim.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { ABILITIES } from "../../base/abilities.ts";
import { type Clock, systemClock } from "../../base/clock/clock.ts";
import { type MachineAbilities, PLAIN_MACHINE } from "../../machine/abilities.ts";
import { TIE_BREAKER_APP_VERSION } from "../../runtime/node/state/cluster_versions.ts";
import type { Batch, StateMachine } from "../../machine/state_machine.ts";
import { FenceMachine, isFenceSnapshot } from "./fence.ts";
import { type ClusterMember, Member, type Start, startMember } from "./member.ts";
import type { DiscoveringMemberOptions, MemberOptions } from "./member_options.ts";
import { decodeMemberOptions } from "./member_options.ts";
import { Rejoining } from "./rejoining.ts";
import { ENTRIES_PER_SNAPSHOT, isStoreSnapshot, StoreMachine } from "./store_machine.ts";
import type { StoreCommand, StoreReply } from "./store_commands.ts";

/** Starts a tie-breaker. Rejects with a `StartFailure` if its node cannot start. */
export async function startTieBreaker(options: MemberOptions | DiscoveringMemberOptions): Promise<ClusterMember> {
  options = decodeMemberOptions(options);
  return (await Rejoining.start(options, (start) => startVoter(options, start))).handle({});
}

async function startVoter(
  options: MemberOptions | DiscoveringMemberOptions,
  start: Start,
): Promise<ClusterMember> {
  const { clock = systemClock } = options;
  const compaction = { entries: ENTRIES_PER_SNAPSHOT, ...options.compaction };
  const settings = { ...options, compaction, appVersion: TIE_BREAKER_APP_VERSION };
  const node = await startMember("tie-breaker", settings, new TieBreakerMachine(clock), {
    ...start,
    canReadState: () => false, // it leaves the end of a rollout to its successor, which runs the release
  });
  return new Member(node, options, {}).handle({});
}

type Command = number | StoreCommand;

const FOREIGN_DATA = "A tie-breaker can join only a cluster of `replicate` or `runOnLeader`, but found other data.";

const NEEDS_REDUCER = "The log holds actions of raftfold 0.2.0, which a tie-breaker cannot apply. " +
  "Upgrade raftfold in the other processes.";

/** Behaves as the state machine of `runOnLeader` or of `replicate`, whichever has written the data that arrives. */
class TieBreakerMachine implements StateMachine<Command, StoreReply, null, void> {
  readonly [ABILITIES]: MachineAbilities = { ...PLAIN_MACHINE, hasFixedRules: true };
  readonly codec: StateMachine<Command, StoreReply>["codec"];
  readonly #job = new FenceMachine();
  readonly #store: StoreMachine;
  #isStore = false;

  constructor(clock: Clock) {
    const ignore = (): void => {};
    this.#store = new StoreMachine((state) => state, clock, {
      wantsEachState: () => false,
      changed: ignore,
      initialized: ignore,
      partApplied: ignore,
      // The first commit contains the whole state, and ends the distrust.
      legacyApplied: () => {
        this.#store.distrust = NEEDS_REDUCER;
      },
    });
    const jobCodec = this.#job.codec;
    const storeCodec = this.#store.codec;
    this.codec = {
      command: {
        encode: (command) =>
          typeof command === "number" ? jobCodec.command.encode(command) : storeCodec.command.encode(command),
        decode(bytes) {
          const base = jobCodec.command.decode(bytes);
          const command = E.isRight(base) ? base : storeCodec.command.decode(bytes);
          return E.isLeft(command) ? E.left(FOREIGN_DATA) : command;
        },
      },
      // The replicas of a job compare their encoded replies.
      reply: {
        encode: (reply) => this.#isStore ? storeCodec.reply.encode(reply) : jobCodec.reply.encode(null),
        decode: (bytes) => (this.#isStore ? storeCodec : jobCodec).reply.decode(bytes),
      },
    };
  }

  /** Only a store has a digest, and replicas compare the same kind of evidence. */
  get digest(): (() => Promise<string>) | undefined {
    return this.#isStore ? () => this.#store.digest() : undefined;
  }

  apply(batch: Batch<Command, StoreReply>): readonly StoreReply[] | Promise<readonly StoreReply[]> {
    const bases = batch.commands.filter((command) => typeof command === "number");
    const commands = batch.commands.filter((command) => typeof command !== "number");
    this.#isStore ||= commands.length > 0;
    if (this.#isStore && (bases.length > 0 || this.#job.base > 0)) throw new Error(MIXED_DATA);
    return this.#isStore ? this.#store.apply({ ...batch, commands }) : this.#job.apply({ commands: bases });
  }

  query(): void {}

  snapshot(): AsyncIterable<Bytes> {
    return (this.#isStore ? this.#store : this.#job).snapshot();
  }

  async restore(chunks: AsyncIterable<Bytes>): Promise<void> {
    // The first chunk shows which machine has written the snapshot. That machine then gets all chunks.
    const rest = chunks[Symbol.asyncIterator]();
    const first = await rest.next();
    const all = async function* (): AsyncIterable<Bytes> {
      if (!first.done) yield first.value;
      yield* { [Symbol.asyncIterator]: () => rest };
    };
    const opening = first.done ? "" : new TextDecoder().decode(first.value.subarray(0, 16));
    this.#isStore = isStoreSnapshot(opening);
    if (!this.#isStore && !isFenceSnapshot(opening)) throw new Error(FOREIGN_DATA);
    await (this.#isStore ? this.#store : this.#job).restore(all());
  }
}

const MIXED_DATA = "The cluster has processes of both `replicate` and `runOnLeader`. Give each its own `cluster`.";
