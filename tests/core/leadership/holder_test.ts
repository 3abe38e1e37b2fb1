// When a local worker may replace the previous holder of a job, and when a holder must stop.
import { hasLiveRival, noteExpiryMs, type RivalSocket, standingOf } from "../../../core/leadership/holder.ts";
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

const HOLDER = { hasWrittenNote: true, isLockRewritten: false, kinds: ["native"], usesFallback: false };
const successor = (...kinds: string[]) => ({ kinds, escapesFallback: false });
const TAKEOVER = { ...HOLDER, isLockRewritten: true, note: "foreign", successor: successor("native") } as const;

table("the standing of a holder with a kernel lock", standingOf, [
  ["its own note", { ...HOLDER, note: "own" }, "Holder"],
  ["the lock file was touched", { ...HOLDER, isLockRewritten: true, note: "own" }, "Holder"],
  ["the note was deleted", { ...HOLDER, note: "missing" }, "Holder"],
  ["a stale note", { ...HOLDER, note: "foreign" }, "Holder"],
  ["a stale note with the same process id", { ...TAKEOVER, isLockRewritten: false }, "Holder"],
  ["both files were restored from a backup", { ...HOLDER, isLockRewritten: true, note: "earlier" }, "Holder"],
  ["a successor has the same lock", TAKEOVER, "Superseded"],
  ["the same, and the disk had no room for a note", { ...TAKEOVER, hasWrittenNote: false }, "Superseded"],
  ["the note and the lock file name different processes", { ...TAKEOVER, successor: undefined }, "Displaced"],
  ["a successor has come and gone", { ...HOLDER, isLockRewritten: true, note: "missing" }, "Displaced"],
  [
    "the lock file was touched, and the disk had no room for a note",
    { ...HOLDER, hasWrittenNote: false, isLockRewritten: true, note: "missing" },
    "Holder",
  ],
]);

const FALLBACK = { ...HOLDER, kinds: ["sqlite"], usesFallback: true };
const FALLBACK_TAKEOVER = { ...TAKEOVER, ...FALLBACK, isLockRewritten: true };

table("the standing of a holder once a worker has lacked flock", standingOf, [
  ["its own note", { ...FALLBACK, note: "own" }, "Holder"],
  ["an earlier note", { ...FALLBACK, note: "earlier" }, "Displaced"],
  ["another note", { ...FALLBACK, note: "foreign" }, "Displaced"],
  [
    "a stale note with the same process id",
    { ...FALLBACK, note: "foreign", successor: successor("sqlite") },
    "Displaced",
  ],
  ["the note is gone", { ...FALLBACK, note: "missing" }, "Displaced"],
  ["the disk had no room for a note", { ...FALLBACK, hasWrittenNote: false, note: "missing" }, "Holder"],
  ["a successor has found room", { ...FALLBACK, hasWrittenNote: false, note: "foreign" }, "Displaced"],
  ["a successor with another lock has let the note expire", FALLBACK_TAKEOVER, "Displaced"],
  ["the same without any lock", { ...FALLBACK_TAKEOVER, kinds: [], successor: successor() }, "Displaced"],
  ["a successor has the same lock", { ...FALLBACK_TAKEOVER, successor: successor("native", "sqlite") }, "Superseded"],
  [
    "a successor has the lock file open under another path",
    { ...FALLBACK_TAKEOVER, kinds: [], successor: { kinds: [], escapesFallback: true } },
    "Superseded",
  ],
]);
