/** The number of times in a row that something happened, with its first and last line. */
export class Streak {
  count = 0;
  first = 0;
  last = 0;

  add(line: number): void {
    if (this.count++ === 0) this.first = line;
    this.last = line;
  }

  reset(): void {
    this.count = 0;
    this.first = 0;
    this.last = 0;
  }
}
