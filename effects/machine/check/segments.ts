// Divides a long history. A check keeps the replies and checkpoints of one segment, so its memory does not grow with the
// number of commands. Each segment starts from the last snapshot of the one before, as a restarted node would.
import type { Bytes } from "../../../core/entry.ts";
import type { Given } from "./copy.ts";

const MIN_COMMANDS = 20_000;
/** Each segment restores the state several times, so a large state gets longer ones. */
const STATE_BYTES_PER_COMMAND = 100;

/** The part of `given` after the position `offset`, at which its state is `snapshot`. Positions in it count from there. */
export function segmentOf(given: Given, offset: number, snapshot: Bytes | null): Given {
  const { history, prepare } = given;
  const start = snapshot === null ? history.start : { index: history.commands[offset - 1].index, data: snapshot };
  const length = Math.max(MIN_COMMANDS, Math.ceil((start?.data.length ?? 0) / STATE_BYTES_PER_COMMAND));
  const shiftedIntoSegment = <A>(byPosition: ReadonlyMap<number, A> = new Map()): ReadonlyMap<number, A> => {
    const shifted = new Map<number, A>();
    for (const [position, value] of byPosition) {
      if (position >= offset && position <= offset + length) shifted.set(position - offset, value);
    }
    return shifted;
  };
  const originals = new Map(shiftedIntoSegment(history.originals));
  originals.delete(0); // that command belongs to the segment before
  return {
    ...given,
    prepare: prepare && ((command, position) => prepare(command, offset + position)),
    history: {
      hasOldInitial: given.history.hasOldInitial,
      start,
      commands: history.commands.slice(offset, offset + length),
      recorded: Math.max(0, history.recorded - offset),
      originals,
      snapshots: shiftedIntoSegment(history.snapshots),
      nameOf: (position) => history.nameOf(offset + position),
    },
  };
}
