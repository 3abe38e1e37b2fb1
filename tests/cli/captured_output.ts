// Captures the output of a command.
import type { Output } from "../../effects/cli/terminal/output.ts";

export class CapturedOutput implements Output {
  readonly lines: string[] = [];
  readonly errors: string[] = [];
  readonly terminal = false;
  readonly out = (line: string): void => void this.lines.push(line);
  readonly err = (line: string): void => void this.errors.push(line);
}
