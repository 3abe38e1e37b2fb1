/** Returns the offset at which each part starts, if parts of these lengths follow each other from offset 0. */
export function startOffsets(lengths: readonly number[]): number[] {
  const offsets: number[] = [];
  let offset = 0;
  for (const length of lengths) {
    offsets.push(offset);
    offset += length;
  }
  return offsets;
}
