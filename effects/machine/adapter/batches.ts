// Applies the commands of a batch one at a time. A node's work for a batch is as much as that for a fast command, so fast
// commands share one. Slow commands must not delay heartbeats and reads, so a batch pauses, and the next ones are short again.
import type { TimeSlice } from "../../base/clock/clock.ts";
import { CommandThrew } from "../command_threw.ts";

const MAX_COMMANDS = 16;

type Slice = Pick<TimeSlice, "isOver" | "pause">;

export class Batches {
  /** False if a wrapper may rely on getting one command at a time. */
  mayShare = false;
  /** The most commands that the next batch may have. */
  limit = 1;

  /** `applyAt` gets the position of each command. Without a `slice`, the batch never pauses. */
  apply<Reply>(
    indexes: readonly number[],
    applyAt: (position: number) => Reply,
    slice: Slice | undefined,
  ): readonly Reply[] | Promise<readonly Reply[]> {
    if (this.mayShare) this.limit = Math.min(MAX_COMMANDS, 2 * this.limit);
    const replies: Reply[] = [];
    const resume = (): readonly Reply[] | Promise<readonly Reply[]> => {
      while (true) {
        try {
          replies.push(applyAt(replies.length));
        } catch (error) {
          throw indexes.length === 1 ? error : new CommandThrew(indexes[replies.length], error);
        }
        if (replies.length === indexes.length) return replies;
        if (slice?.isOver) {
          this.limit = 1;
          return slice.pause().then(resume);
        }
      }
    };
    return resume();
  }
}
