// The two users of a SQLite file, behind one interface. Entry `index` overwrites the key `index % keys` with its own number, so
// the rows show whether they belong to the applied index.
import * as O from "fp-ts/lib/Option.js";
import { machineAbilities } from "../../../effects/machine/abilities.ts";
import { sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import type { Durability } from "../../../effects/machine/state_machine.ts";
import { bytes } from "../../support/bytes.ts";
import { openSqlite } from "../../kv/store/sqlite_support.ts";
import { scripted } from "../sqlite/scripted.ts";

export interface Opened extends AsyncDisposable {
  readonly durability: Durability;
  /** Applies and commits an entry, without making it durable. */
  write(index: number, key: number): Promise<void>;
  /** The entry that has last written `key`, or 0. */
  read(key: number): Promise<number>;
}

export interface User {
  /** The file name of its first database. */
  readonly file: string;
  open(directory: string): Promise<Opened>;
}

/** Each value has pages of its own. */
const valueOf = (index: number): string => `${index}`.padEnd(9_000);

async function openStore(directory: string): Promise<Opened> {
  const store = await openSqlite(directory, { quarantine: true });
  return {
    durability: store.durability,
    async write(index, key) {
      store.put("default", bytes(`${key}`), bytes(valueOf(index)));
      await store.commit(index, []);
      await store.count("default"); // flushes
    },
    read: (key) =>
      Promise.resolve(Number(new TextDecoder().decode(O.toUndefined(store.get("default", bytes(`${key}`)))))),
    [Symbol.asyncDispose]: () => store.close().catch(() => store.crash()),
  };
}

const DEFINITION = scripted("create table rows (key integer primary key, value text)");

function openMachine(directory: string): Promise<Opened> {
  const machine = sqliteMachineOf(DEFINITION, directory);
  const managed = machineAbilities(machine).managed!;
  return Promise.resolve({
    durability: machine.durability!,
    async write(index, key) {
      if (index === 1) await managed.versions!.switchTo({ from: 1, to: 1, time: 0 }, { index: 0, records: [] });
      const command = [["replace into rows values (?, ?)", key, valueOf(index)]] as const;
      await machine.apply({ commands: [command], index, records: () => [] });
      managed.tick(200);
    },
    async read(key) {
      const rows = await machine.query({ name: "rows", argument: `select value from rows where key = ${key}` });
      return Number(rows[0]?.[0] ?? 0);
    },
    [Symbol.asyncDispose]: () => managed.close!(),
  });
}

export const USERS: Readonly<Record<string, User>> = {
  "RaftKV": { file: "pairs-1.db", open: openStore },
  "a machine": { file: "state-1.db", open: openMachine },
};
