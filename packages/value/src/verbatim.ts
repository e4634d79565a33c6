import type { ValueObject } from './value.ts';

/** JSON that is only passed on. Its numbers keep their digits, which a double would round. */

const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/gu;

const texts = new WeakMap<object, string>();

/**
 * The members of a JSON object, or the items of a list under their indexes, each as JSON text. Numbers stay as they are
 * written. White space and needless escapes are removed.
 * @param json text that `parseValue` accepts
 */
export function partsOfJson(json: string): Map<string, string> {
  const parts = new Map<string, string>();
  let depth = 0;
  let name: string | undefined;
  let text = '';
  for (const [token] of json.matchAll(TOKENS)) {
    if (token === '}' || token === ']') depth -= 1;
    if (depth === 1 && token === ':') {
      name = JSON.parse(text);
      text = '';
    } else if (depth === 0 || (depth === 1 && token === ',')) {
      if (text !== '') parts.set(name ?? String(parts.size), text);
      text = '';
    } else text += token.includes('\\') ? JSON.stringify(JSON.parse(token)) : token;
    if (token === '{' || token === '[') depth += 1;
  }
  return parts;
}

/** The JSON of an object whose members are JSON already. */
export function jsonOfParts(parts: Iterable<readonly [name: string, json: string]>): string {
  return `{${Array.from(parts, ([name, json]) => `${JSON.stringify(name)}:${json}`).join(',')}}`;
}

/** Freezes an object, and has `orderedText` write this JSON for it. A copy of the object is written as any other. */
export function keepJson(object: ValueObject, json: string): ValueObject {
  texts.set(object, json);
  return Object.freeze(object);
}

/** What `keepJson` was given for this object, if anything. */
export function keptJsonOf(object: object): string | undefined {
  return Object.isFrozen(object) ? texts.get(object) : undefined;
}
