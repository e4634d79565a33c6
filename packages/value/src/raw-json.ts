import type { ValueObject } from './value.ts';

/** Helpers for JSON that is only passed through. Its numbers keep their exact digits, which a double would round. */

const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/gu;

const rawJsonByObject = new WeakMap<object, string>();

/**
 * Splits a JSON object into its members, or a list into its items keyed by index, each as JSON text. Numbers stay as
 * written, while whitespace and unnecessary escapes are removed.
 * @param json text that `parseValue` accepts
 */
export function splitJsonMembers(json: string): Map<string, string> {
  const members = new Map<string, string>();
  let depth = 0;
  let name: string | undefined;
  let text = '';
  for (const [token] of json.matchAll(TOKENS)) {
    if (token === '}' || token === ']') depth -= 1;
    if (depth === 1 && token === ':') {
      name = JSON.parse(text);
      text = '';
    } else if (depth === 0 || (depth === 1 && token === ',')) {
      if (text !== '') members.set(name ?? String(members.size), text);
      text = '';
    } else text += token.includes('\\') ? JSON.stringify(JSON.parse(token)) : token;
    if (token === '{' || token === '[') depth += 1;
  }
  return members;
}

/** Joins already serialized members into a JSON object. */
export function joinJsonMembers(members: Iterable<readonly [name: string, json: string]>): string {
  return `{${Array.from(members, ([name, json]) => `${JSON.stringify(name)}:${json}`).join(',')}}`;
}

/** Freezes an object and makes `stringifyOrdered` write this JSON for it. Copies of the object are serialized normally. */
export function attachRawJson(object: ValueObject, json: string): ValueObject {
  rawJsonByObject.set(object, json);
  return Object.freeze(object);
}

export function getRawJson(object: object): string | undefined {
  return Object.isFrozen(object) ? rawJsonByObject.get(object) : undefined;
}
