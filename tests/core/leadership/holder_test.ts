// How long a local worker waits for the note of the previous holder to expire.
import { noteExpiryMs } from "../../../core/leadership/holder.ts";
import { table } from "./views.ts";

const hidden = (...kinds: string[]) => ({ kinds, isVisible: false });

table("the expiry of a holder's note", (given: Parameters<typeof noteExpiryMs>) => noteExpiryMs(...given), [
  ["a common lock", [["native", "sqlite"], hidden("sqlite")], 0],
  ["a visible process", [[], { kinds: ["native"], isVisible: true }], 0],
  ["different locks", [["native"], hidden("sqlite")], 30_000],
  ["only this process has a lock", [["native"], hidden()], 30_000],
  ["only the other had one", [[], hidden("native")], 30_000],
  ["neither has a lock", [[], hidden()], 3_000],
  ["an unreadable note", [["native"], null], 3_000],
]);
