/**
 * Repairs the text checksums of edited lines, so that a test reaches the error that it is about.
 *
 * @module
 */
import { digits } from "../../../effects/replay/recording/hash.ts";
import { addToChecksum, checkOf, NO_TEXT } from "../../../effects/replay/recording/line_text.ts";

const SEAL = /,"text":"[0-9a-f]{8}"\}$/;

export function sealed(lines: readonly string[]): readonly string[] {
  let sum = NO_TEXT;
  return lines.map((line) => {
    const open = line.replace(SEAL, "");
    sum = addToChecksum(sum, open);
    return open === line ? line : `${open},"text":"${digits(checkOf(sum))}"}`;
  });
}
