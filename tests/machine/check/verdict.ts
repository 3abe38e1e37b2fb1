import { checkMachine } from "../../../effects/logs/public.ts";
import { captureWarnings } from "../../host/sole_host.ts";

/** "passes", or "warns: " or "fails: " and the text, in one line. */
export function verdictOf<State, Command>(...args: Parameters<typeof checkMachine<State, Command, unknown>>): string {
  using warnings = captureWarnings();
  try {
    checkMachine(...args);
    return warnings.length === 0 ? "passes" : `warns: ${warnings.join(" ")}`;
  } catch (error) {
    return `fails: ${String(error).replaceAll("\n", " ")}`;
  }
}
