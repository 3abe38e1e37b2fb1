// The id of a watch event: `INDEX[.PART][@EPOCH]`, such as `17`, `17.2` or `17@1767225600000`.

export interface EventId {
  readonly index: number;
  /** The number of the entry's changes delivered so far, if more follow. */
  readonly part?: number;
  /** Omitted for epoch 0. */
  readonly epoch?: number;
}

export function formatEventId({ index, part, epoch }: EventId): string {
  return `${index}${part ? `.${part}` : ""}${epoch ? `@${epoch}` : ""}`;
}

/** Also accepts an id from a query string, where `@` may be percent-encoded. */
export function parseEventId(id: string): EventId | undefined {
  const match = /^(\d{1,15})(?:\.([1-9]\d{0,8}))?(?:(?:@|%40)(\d{1,15}))?$/.exec(id);
  if (match === null) return undefined;
  const [part, epoch] = match.slice(2).map((digits) => digits === undefined ? undefined : Number(digits));
  return { index: Number(match[1]), part, epoch };
}
