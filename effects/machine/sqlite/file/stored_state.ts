// Reads where the database of a stopped node stands in the log, for a command that lacks the node's program.
import type { Durability } from "../../state_machine.ts";
import { openReader } from "../database/open.ts";
import { readRecords, readStored } from "../database/own_tables.ts";
import { localFailure } from "../sql/errors.ts";
import { findDatabase } from "./files.ts";

export function readStoredState(directory: string): Pick<Durability, "index" | "records"> {
  const { database } = openReader(findDatabase(directory));
  try {
    return { index: readStored(database).index, records: readRecords(database) };
  } catch (error) {
    throw localFailure(error);
  } finally {
    database.close();
  }
}
