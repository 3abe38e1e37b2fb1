// SHA-256 (FIPS 180-4) for the status page, as the text that the browser runs. Browsers offer `crypto.subtle` only over HTTPS
// and loopback, and the page needs the hash everywhere else.

/** The first 32 bits of the fractions of the `degree`th roots of the first `count` primes. */
function rootFractions(count: number, degree: number): readonly number[] {
  const primes: number[] = [];
  for (let n = 2; primes.length < count; n++) if (primes.every((prime) => n % prime !== 0)) primes.push(n);
  return primes.map((prime) => (prime ** (1 / degree) % 1 * 2 ** 32) >>> 0);
}

/** Declares `sha256(bytes)`, which returns hexadecimal digits. */
export const SHA256 = `function sha256(bytes) {
  const constants = [${rootFractions(64, 3)}];
  const rotate = (word, by) => word >>> by | word << 32 - by;
  const padded = new Uint8Array(Math.ceil((bytes.length + 9) / 64) * 64);
  const view = new DataView(padded.buffer);
  padded.set([...bytes, 0x80]);
  view.setUint32(padded.length - 4, 8 * bytes.length);
  let hash = [${rootFractions(8, 2)}];
  for (let at = 0; at < padded.length; at += 64) {
    const words = Array.from({ length: 16 }, (_, i) => view.getUint32(at + 4 * i));
    let [a, b, c, d, e, f, g, h] = hash;
    for (let i = 0; i < 64; i++) {
      const [x, y] = [words[i + 1], words[i + 14]];
      const mixed = (rotate(x, 7) ^ rotate(x, 18) ^ x >>> 3) + (rotate(y, 17) ^ rotate(y, 19) ^ y >>> 10);
      words.push(words[i] + words[i + 9] + mixed | 0);
      const first = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + (e & f ^ ~e & g) + constants[i] + words[i];
      const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + (a & b ^ a & c ^ b & c);
      [a, b, c, d, e, f, g, h] = [first + second | 0, a, b, c, d + first | 0, e, f, g];
    }
    hash = [a, b, c, d, e, f, g, h].map((word, i) => word + hash[i] >>> 0);
  }
  return hash.map((word) => word.toString(16).padStart(8, "0")).join("");
}`;
