// The *note* that accompanies the ordinary messages between a leader and its followers, and its text form in a host's JSON.
// `reply_exchange.ts` writes and reads notes. It is a tuple, because one is made for almost every message.

export type Note = readonly [
  /** Changes when the sender restarts, or loads a snapshot. */
  run: number,
  /** The replies after `from`, up to and including `to`, have the hash `sum`. */
  from: number,
  to: number,
  sum: number,
  /** The sender wants the states compared at this index or a later one. 0 if it does not. */
  wanted: number,
  /** The last index that a leader has named for that, or 0. */
  named: number,
];

const NOTE_TEXT = /^(\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15})$/;

/** The length of the longest text that `parseNote` accepts. */
export const MAX_NOTE_LENGTH = 95;

export function formatNote(note: Note): string {
  return note.join(" ");
}

export function parseNote(text: string): Note | null {
  const match = NOTE_TEXT.exec(text);
  if (match === null) return null;
  const [, run, from, to, sum, wanted, named] = match;
  return [Number(run), Number(from), Number(to), Number(sum), Number(wanted), Number(named)];
}
