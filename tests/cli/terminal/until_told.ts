/** Prints "runs", waits for a shutdown request, and prints the signal. */
import { listenForSignals } from "../../../effects/cli/terminal/signals.ts";

const signals = listenForSignals();
console.log("runs");
console.log(await signals.first);
signals.close();
