// Counts repeats for the finders of hints. One failure is normal, so a hint needs the same one several times in a row.

/** The number of times in a row that something happened, with its first and last line. Both are 0 while it is empty. */
export class Streak {
  count = 0;
  first = 0;
  last = 0;

  add(line: number): void {
    if (this.count === 0) this.first = line;
    this.count++;
    this.last = line;
  }

  reset(): void {
    this.count = 0;
    this.first = 0;
    this.last = 0;
  }
}
