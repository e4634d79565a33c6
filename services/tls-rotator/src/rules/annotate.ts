import { isDeepStrictEqual } from 'node:util';
import { isMap, isNode, isScalar, parseDocument, type YAMLMap } from 'yaml';

/**
 * Sets an annotation in a YAML or JSON manifest, and leaves every other character as it is.
 * @returns undefined if that is not possible, for example because the annotations are an alias
 */
export function setManifestAnnotation(text: string, key: string, value: string): string | undefined {
  const before = parseDocument(text);
  const metadata = before.get('metadata');
  if (before.errors.length > 0 || !isMap(metadata)) return undefined;
  const edited = insertAnnotation(text, metadata, JSON.stringify(key), JSON.stringify(value));
  if (edited === undefined) return undefined;
  // A broken manifest would keep the API server down, so prove that nothing else has changed.
  const expected = before.toJS() as { metadata: { annotations?: object | null } };
  expected.metadata.annotations = { ...expected.metadata.annotations, [key]: value };
  const after = parseDocument(edited);
  return after.errors.length === 0 && isDeepStrictEqual(after.toJS(), expected) ? edited : undefined;
}

/** The key and the value are quoted, so every insertion is valid in both formats. */
function insertAnnotation(text: string, metadata: YAMLMap, key: string, value: string): string | undefined {
  const entry = `${key}: ${value}`;
  const annotations: unknown = metadata.get('annotations', true);
  if (annotations === undefined) return prependEntry(text, metadata, `"annotations": {${entry}}`);
  if (!isMap(annotations)) return replaceNode(text, annotations, ` {${entry}} `);
  const existingValue: unknown = annotations.get(JSON.parse(key), true);
  return existingValue === undefined
    ? prependEntry(text, annotations, entry)
    : replaceNode(text, existingValue, value);
}

function prependEntry(text: string, map: YAMLMap, entry: string): string | undefined {
  const firstKey = map.items[0]?.key;
  if (firstKey === undefined) return replaceNode(text, map, `{${entry}}`);
  if (!isScalar(firstKey) || !firstKey.range) return undefined;
  const [offset] = firstKey.range;
  const lineBreak = /\r?\n[ \t]*$/u.exec(text.slice(0, offset))?.[0] ?? ' ';
  return `${text.slice(0, offset)}${entry}${map.flow ? ',' : ''}${lineBreak}${text.slice(offset)}`;
}

function replaceNode(text: string, node: unknown, source: string): string | undefined {
  if (!isNode(node) || !node.range) return undefined;
  return `${text.slice(0, node.range[0])}${source}${text.slice(node.range[1])}`;
}
