// When a local worker may replace the previous holder of a job, and when a holder must stop.
import { hasLiveRival, isDisplaced, noteExpiryMs, type RivalSocket } from "../../../core/leadership/holder.ts";
import { table } from "./views.ts";

const hidden = (...kinds: string[]) => ({ kinds, isVisible: false });
const naming = (name: string) => ({ ...hidden(), socket: { name, origin: "here" } });
const socket = (name: string, state: RivalSocket["state"], rest: Partial<RivalSocket> = {}): RivalSocket => ({
  name,
  origin: "here",
  state,
  wasReached: false,
  ...rest,
});
const withoutOrigin = { ...hidden(), socket: { name: "a" } };

table("the expiry of a holder's note", (given: Parameters<typeof noteExpiryMs>) => noteExpiryMs(...given), [
  ["a common lock", [["native", "sqlite"], hidden("sqlite")], 0],
  ["a visible process", [[], { kinds: ["native"], isVisible: true }], 0],
  ["different locks", [["native"], hidden("sqlite")], 30_000],
  ["only this process has a lock", [["native"], hidden()], 30_000],
  ["only the other had one", [[], hidden("native")], 30_000],
  ["neither has a lock", [[], hidden()], 3_000],
  ["an unreadable note", [["native"], null], 3_000],
  ["its socket listens", [[], naming("a"), [socket("a", "listening")]], Infinity],
  ["its socket refuses", [["native"], naming("a"), [socket("b", "unknown"), socket("a", "refused")]], 0],
  ["it refuses, but a rival listens", [[], naming("a"), [socket("a", "refused"), socket("b", "listening")]], Infinity],
  ["an unreadable note beside a live socket", [[], null, [socket("a", "listening")]], Infinity],
  ["an unreadable note beside a dead socket", [[], null, [socket("a", "refused")]], 3_000],
  ["only an earlier holder's socket refuses", [[], naming("a"), [socket("b", "refused")]], 3_000],
  ["a note without a socket, beside a dead one", [["native"], hidden(), [socket("a", "refused")]], 30_000],
  ["a copy of its socket refuses", [[], naming("a"), [socket("a", "refused", { origin: "there" })]], 3_000],
  ["its socket's origin is unknown", [[], withoutOrigin, [socket("a", "refused", { origin: undefined })]], 3_000],
  ["the same, but it has listened before", [[], withoutOrigin, [socket("a", "refused", { wasReached: true })]], 0],
  ["another socket has listened before", [[], naming("a"), [socket("b", "refused", { wasReached: true })]], 3_000],
  ["its socket cannot be reached", [[], naming("a"), [socket("a", "unknown")]], 3_000],
  ["its socket was deleted", [[], naming("a"), []], 3_000],
]);

table("whether another worker has the directory", hasLiveRival, [
  ["no socket", [], false],
  ["none listens", [socket("a", "refused"), socket("b", "unknown")], false],
  ["one listens", [socket("a", "refused"), socket("b", "listening")], true],
]);

const HOLDER = { hasWrittenNote: true, usesFallback: true };

table("whether a holder is displaced", isDisplaced, [
  ["its own note", { ...HOLDER, note: "own" }, false],
  ["a successor's note", { ...HOLDER, note: "foreign" }, true],
  ["a successor has come and gone", { ...HOLDER, note: "missing" }, true],
  ["the disk had no room for a note", { ...HOLDER, hasWrittenNote: false, note: "missing" }, false],
  ["a successor has found room", { ...HOLDER, hasWrittenNote: false, note: "foreign" }, true],
  ["the note was deleted beside a kernel lock", { ...HOLDER, note: "missing", usesFallback: false }, false],
]);
