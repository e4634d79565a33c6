import { isMap, isScalar } from 'yaml';
import { errorAt } from './errors.ts';
import { offsetOf, parseDocumentOf } from './yaml-document.ts';

/**
 * Finds keys in a YAML text: the line, from 1, in which the key at the end of a path of keys stands; undefined where there is none.
 * @throws ValueError for a text that is no YAML
 */
export function createKeyFinder(text: string): (path: readonly string[]) => number | undefined {
  const { contents } = parseDocumentOf(text, true);
  return (path) => {
    let node: unknown = contents;
    let key: unknown;
    for (const name of path) {
      const pair = isMap(node)
        ? node.items.find((one) => isScalar(one.key) && String(one.key.value) === name)
        : undefined;
      if (pair === undefined) return undefined;
      key = pair.key;
      node = pair.value;
    }
    return key === undefined ? undefined : errorAt('syntax', '', text, offsetOf(key)).line;
  };
}
