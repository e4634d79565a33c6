import { isDeepStrictEqual } from 'node:util';
import { isMap, isNode, isScalar, parseDocument, type YAMLMap } from 'yaml';

/**
 * Sets an annotation in a YAML or JSON manifest, and leaves every other character as it is.
 * @returns undefined if that is not possible, for example because the annotations are an alias
 */
export function annotate(text: string, key: string, value: string): string | undefined {
  const before = parseDocument(text);
  const metadata = before.get('metadata');
  if (before.errors.length > 0 || !isMap(metadata)) return undefined;
  const edited = edit(text, metadata, JSON.stringify(key), JSON.stringify(value));
  if (edited === undefined) return undefined;
  // A broken manifest would keep the API server down, so prove that nothing else has changed.
  const wanted = before.toJS() as { metadata: { annotations?: object | null } };
  wanted.metadata.annotations = { ...wanted.metadata.annotations, [key]: value };
  const after = parseDocument(edited);
  return after.errors.length === 0 && isDeepStrictEqual(after.toJS(), wanted) ? edited : undefined;
}

/** The key and the value are quoted, so every insertion is valid in both formats. */
function edit(text: string, metadata: YAMLMap, key: string, value: string): string | undefined {
  const entry = `${key}: ${value}`;
  const annotations: unknown = metadata.get('annotations', true);
  if (annotations === undefined) return prepend(text, metadata, `"annotations": {${entry}}`);
  if (!isMap(annotations)) return replace(text, annotations, ` {${entry}} `);
  const old: unknown = annotations.get(JSON.parse(key), true);
  return old === undefined ? prepend(text, annotations, entry) : replace(text, old, value);
}

function prepend(text: string, map: YAMLMap, entry: string): string | undefined {
  const first = map.items[0]?.key;
  if (first === undefined) return replace(text, map, `{${entry}}`);
  if (!isScalar(first) || !first.range) return undefined;
  const [at] = first.range;
  const lineBreak = /\r?\n[ \t]*$/u.exec(text.slice(0, at))?.[0] ?? ' ';
  return `${text.slice(0, at)}${entry}${map.flow ? ',' : ''}${lineBreak}${text.slice(at)}`;
}

function replace(text: string, node: unknown, source: string): string | undefined {
  if (!isNode(node) || !node.range) return undefined;
  return `${text.slice(0, node.range[0])}${source}${text.slice(node.range[1])}`;
}
