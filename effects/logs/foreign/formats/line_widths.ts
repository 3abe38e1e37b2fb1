// Notices that a terminal or a pager has cut all long lines of a log at one width. A message without a closing bracket
// still looks complete after such a cut, so its length is the only sign that it has lost fields.

export class LineWidths {
  #longest = 0;
  /** The number of lines of that length that were cut short. */
  #cuts = 0;

  /** The length at which lines seem to be cut or wrapped, or null. */
  get cutWidth(): number | null {
    return this.#cuts > 1 ? this.#longest : null;
  }

  /** Call for every line, before it is read. */
  add({ length }: string): void {
    if (length <= this.#longest) return;
    this.#longest = length;
    this.#cuts = 0;
  }

  /** Call for a line that resembles a message, but cannot be read. */
  addMalformed(line: string): void {
    if (line.length === this.#longest && !endsWithWholeStruct(line)) this.#cuts++;
  }

  /** Whether the line is as long as one that was cut short. A terminal may drop a space before the cut. */
  mayBeCut({ length }: string): boolean {
    return this.#cuts > 0 && length >= this.#longest - 1;
  }
}

/** Such a line was not cut, even if all lines happen to have its length. */
function endsWithWholeStruct(line: string): boolean {
  return line.endsWith("}") && line.split("{").length === line.split("}").length;
}
