// The error of a machine whose own database has failed. The node then stops, and blames the disk, not an entry.
import { Problem, recognizeAcrossCopies } from "../base/problem.ts";

/** A permanent failure of a store, such as an I/O error. */
export class StoreFailure extends Problem {
  /** The name of the error. */
  override name = "StoreFailure";
}
recognizeAcrossCopies(StoreFailure, "StoreFailure");
