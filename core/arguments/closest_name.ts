// Finds the name that was probably meant, for an error about a misspelled one.

/** Longer input is not a mistyped name, and comparing it would take time. */
const MAX_NAME_LENGTH = 40;

/** The name with the most similar spelling, if at most about one letter in three differs. */
export function closestName(typed: string, names: Iterable<string>): string | undefined {
  if (typed.length > MAX_NAME_LENGTH) return undefined;
  const letters = lettersOf(typed);
  let closest: string | undefined;
  let fewestEdits = Math.floor((letters.length + 2) / 3) + 1;
  for (const name of names) {
    const edits = editDistance(letters, lettersOf(name));
    if (edits < fewestEdits) {
      closest = name;
      fewestEdits = edits;
    }
  }
  return closest;
}

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, "");
}

/** The number of letters to insert, delete or replace (Levenshtein). */
function editDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const row = [i + 1];
    for (let j = 0; j < b.length; j++) {
      row.push(Math.min(row[j] + 1, previous[j + 1] + 1, previous[j] + (a[i] === b[j] ? 0 : 1)));
    }
    previous = row;
  }
  return previous[b.length];
}
