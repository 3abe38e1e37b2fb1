// Lua's `math` library and Redis' `bit` library. Every result must be the same on all replicas, so transcendental
// functions come from `../portable_math.ts`, and `math.random` is a seeded generator.
import { decompose, ldexp } from "../../engine/doubles.ts";
import { type Arguments, BadArgument, type Library, LuaError, type Native } from "../arguments.ts";
import { atan2, pow, UNARY_FUNCTIONS } from "../portable_math.ts";

export interface MathState {
  /** Seeds `math.random` if the script does not. It returns the same number on every replica. */
  readonly random: () => number;
  /** The state of `lrand48`, the generator that Redis uses. */
  rand48?: bigint;
}

const RADIANS_PER_DEGREE = Math.PI / 180;
const RANDOM_MAX = 0x7fff_ffff;
const RAND48_MULTIPLIER = 0x5deece66dn;
const RAND48_INCREMENT = 11n;

const unary = (fn: (x: number) => number | number[]): Native => (args) => fn(args.number(1));
const binary = (fn: (x: number, y: number) => number): Native => (args) => fn(args.number(1), args.number(2));

export const MATH: Library<MathState> = {
  ...Object.fromEntries(Object.entries(UNARY_FUNCTIONS).map(([name, fn]) => [name, unary(fn)])),
  pi: Math.PI,
  huge: Infinity,
  abs: unary(Math.abs),
  ceil: unary(Math.ceil),
  floor: unary(Math.floor),
  sqrt: unary(Math.sqrt),
  deg: unary((x) => x / RADIANS_PER_DEGREE),
  rad: unary((x) => x * RADIANS_PER_DEGREE),
  modf: unary((x) => [Math.trunc(x), Number.isFinite(x) ? x % 1 : 1 / x]),
  frexp: unary((x) => {
    if (x === 0 || !Number.isFinite(x)) return [x, 0];
    const [mantissa, shift] = decompose(x);
    const exponent = mantissa.toString(2).length + shift;
    return [ldexp(x, -exponent), exponent];
  }),
  ldexp: (args) => ldexp(args.number(1), args.int(2)),
  fmod: binary((x, y) => x % y),
  mod: binary((x, y) => x % y),
  pow: binary(pow),
  atan2: binary(atan2),
  max: (args) => numbersIn(args).reduce((a, b) => b > a ? b : a),
  min: (args) => numbersIn(args).reduce((a, b) => b < a ? b : a),
  random(args, state) {
    const seed = state.rand48 ?? seeded(Math.floor(state.random() * RANDOM_MAX));
    state.rand48 = BigInt.asUintN(48, seed * RAND48_MULTIPLIER + RAND48_INCREMENT);
    const fraction = Number(state.rand48 >> 17n) % RANDOM_MAX / RANDOM_MAX;
    if (args.count === 0) return fraction;
    if (args.count > 2) throw new LuaError("wrong number of arguments");
    const min = args.count === 2 ? args.int(1) : 1;
    const max = args.int(args.count);
    if (min > max) throw new BadArgument(args.count, "interval is empty");
    return Math.floor(fraction * (max - min + 1)) + min;
  },
  randomseed(args, state) {
    state.rand48 = seeded(args.int(1));
    return [];
  },
};

const onBits = (fn: (x: number) => number): Native => unary((x) => fn(toBits(x)));
const shift = (fn: (x: number, by: number) => number): Native => binary((x, by) => fn(toBits(x), toBits(by)) | 0);
const fold = (fn: (a: number, b: number) => number): Native => (args) => numbersIn(args).map(toBits).reduce(fn);

export const BIT: Library = {
  tobit: onBits((x) => x),
  bnot: onBits((x) => ~x),
  bswap: onBits((x) => (x << 24) | ((x & 0xff00) << 8) | ((x >>> 8) & 0xff00) | (x >>> 24)),
  band: fold((a, b) => a & b),
  bor: fold((a, b) => a | b),
  bxor: fold((a, b) => a ^ b),
  lshift: shift((x, by) => x << by),
  rshift: shift((x, by) => x >>> by),
  arshift: shift((x, by) => x >> by),
  rol: shift((x, by) => x << by | x >>> -by),
  ror: shift((x, by) => x >>> by | x << -by),
  tohex(args) {
    const width = toBits(args.number(2, 8));
    const text = (toBits(args.number(1)) >>> 0).toString(16).padStart(8, "0").slice(Math.max(0, 8 - Math.abs(width)));
    return width < 0 ? text.toUpperCase() : text;
  },
};

const DOUBLE = new DataView(new ArrayBuffer(8));

/** Adding 2^52 + 2^51 leaves the rounded integer in the low word, which is how Redis converts. */
function toBits(x: number): number {
  DOUBLE.setFloat64(0, x + 6_755_399_441_055_744);
  return Number.isNaN(x) ? 0 : DOUBLE.getInt32(4);
}

function numbersIn(args: Arguments): number[] {
  return Array.from({ length: Math.max(1, args.count) }, (_, i) => args.number(i + 1));
}

/** The generator's state after C's `srand48(seed)`. */
function seeded(seed: number): bigint {
  return BigInt(seed >>> 0) << 16n | 0x330en;
}
