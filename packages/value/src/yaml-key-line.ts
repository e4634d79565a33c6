import { isMap, isScalar } from 'yaml';
import { createValueErrorAt } from './errors.ts';
import { getNodeOffset, parseYamlDocument } from './yaml-document.ts';

/**
 * Creates a function that returns the 1-based line of the key at a path, or undefined if there is no such key.
 * @throws ValueError for invalid YAML
 */
export function createKeyLineFinder(text: string): (path: readonly string[]) => number | undefined {
  const { contents } = parseYamlDocument(text, true);
  return (path) => {
    let node: unknown = contents;
    let key: unknown;
    for (const name of path) {
      const pair = isMap(node)
        ? node.items.find((candidate) => isScalar(candidate.key) && String(candidate.key.value) === name)
        : undefined;
      if (pair === undefined) return undefined;
      key = pair.key;
      node = pair.value;
    }
    return key === undefined ? undefined : createValueErrorAt('syntax', '', text, getNodeOffset(key)).line;
  };
}
