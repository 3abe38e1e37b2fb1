// Repairs the text checksums of edited lines, so that a test reaches the error that it is about.
import { hex32 } from "../../effects/wire/hash.ts";
import { addToChecksum, finalizeChecksum, INITIAL_CHECKSUM } from "../../effects/recording/json_record.ts";

const SEAL = /,"text":"[0-9a-f]{8}"\}$/;

export function sealed(lines: readonly string[]): readonly string[] {
  let sum = INITIAL_CHECKSUM;
  return lines.map((line) => {
    const open = line.replace(SEAL, "");
    sum = addToChecksum(sum, open);
    return open === line ? line : `${open},"text":"${hex32(finalizeChecksum(sum))}"}`;
  });
}
