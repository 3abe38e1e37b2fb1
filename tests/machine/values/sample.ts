// A value with every kind of tag, and its bytes as 0.16.0 stores them. Never change the text.
const order = { id: 7 };
const bytes = Uint8Array.of(1, 2, 3, 4);
const cycle: unknown[] = ["\0"];
cycle.push(cycle);

export const SAMPLE: unknown = {
  plain: { list: [order, "text"] },
  numbers: [NaN, -0, -Infinity, -255n, undefined],
  accounts: new Map<unknown, unknown>([["ann", new Set([order])], [2, new Date(1_700_000_000_000)]]),
  dictionary: Object.assign(Object.create(null), { constructor: 1 }),
  sparse: Object.assign([], { 2: true }),
  views: [bytes, new Uint16Array(bytes.buffer, 2, 1)],
  cycle,
};

export const SAMPLE_TEXT: string = "RFV1\n" + [
  String.raw`["\u0000","Object","plain",{"list":[{"id":7},"text"]},`,
  String.raw`"numbers",["\u0000","Array",["\u0000","number","NaN"],["\u0000","number","-0"],`,
  String.raw`["\u0000","number","-Infinity"],["\u0000","bigint","-ff"],["\u0000","undefined"]],`,
  String.raw`"accounts",["\u0000","Map","ann",["\u0000","Set",["\u0000","ref",3]],2,["\u0000","Date",1700000000000]],`,
  String.raw`"dictionary",["\u0000","Dictionary","constructor",1],`,
  String.raw`"sparse",["\u0000","Array",["\u0000","holes",2],true],`,
  String.raw`"views",["\u0000","Array",["\u0000","Uint8Array",["\u0000","ArrayBuffer","AQIDBA=="],0,4],`,
  String.raw`["\u0000","Uint16Array",["\u0000","ref",12],2,2]],`,
  String.raw`"cycle",["\u0000","Array","\u0000",["\u0000","ref",14]]]`,
].join("") + "\n";
