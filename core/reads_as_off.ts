// A program without type checking may pass an environment variable as a boolean option, and "false" is truthy.

/** Some env files keep their quotes, and a template turns an unset variable into "undefined". */
const OFF = /^(false|f|no|n|off|none|never|disabled?|nil|null|undefined|nan|-?0+(\.0*)?|)$/i;

/** Whether `value` is a string that a person would read as "off". */
export function readsAsOff(value: unknown): boolean {
  return typeof value === "string" && OFF.test(value.replace(/["']/g, "").trim());
}
