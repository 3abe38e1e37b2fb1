/**
 * Checks that the required settings are present, for callers without type checking.
 *
 * @module
 */

const MACHINE_METHODS = [
  "apply",
  "codec.command.encode",
  "codec.command.decode",
  "codec.reply.encode",
  "codec.reply.decode",
];

/** Describes the first required setting that is missing, or returns null. */
export function missingSetting(settings: unknown): string | null {
  const at = (path: string): unknown => path.split(".").reduce((value, key) => Object(value)[key], settings);
  const lacks = (path: string): boolean => typeof at(path) !== "function";
  if (typeof settings !== "object" || settings === null) {
    return "startNode requires an object with `id`, `cluster`, `storage`, `transport` and `stateMachine`.";
  }
  if (lacks("storage.open")) return '`storage` must be a storage, such as fileStorage("data/1").';
  if (lacks("transport.open")) {
    return '`transport` must be a transport, such as tcpTransport({ listen: "127.0.0.1:7001" }).';
  }
  if (typeof at("stateMachine") !== "object" || at("stateMachine") === null) {
    return "`stateMachine` must be an object with `codec`, `apply`, `query`, `snapshot` and `restore`.";
  }
  const method = MACHINE_METHODS.map((path) => `stateMachine.${path}`).find(lacks);
  if (method === undefined) return null;
  const hint = method.includes("codec") ? " Use `codec: { command: jsonCodec(…), reply: jsonCodec(…) }`." : "";
  return `\`${method}\` must be a function, got ${typeof at(method)}.${hint}`;
}
