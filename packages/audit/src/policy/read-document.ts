import { ColonnadeError } from '@colonnade/contracts';
import { findYamlSlip, parseValue, ValueError } from '@colonnade/value';
import {
  type Alias,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Pair,
  parseAllDocuments,
  parseDocument,
  type Scalar,
  type YAMLMap,
  type Document as YamlDocument,
} from 'yaml';
import { resolveScalar } from './scalar.ts';

/** An untyped parsed document. Maps keep all their entries in order, including duplicate keys. */
export type Node =
  | { kind: 'null' }
  | { kind: 'bool'; value: boolean }
  /** A number, kept as a string in JSON notation. */
  | { kind: 'number'; text: string }
  | { kind: 'string'; value: string }
  | { kind: 'list'; items: readonly Node[] }
  | { kind: 'map'; entries: readonly (readonly [key: string, value: Node])[] };

/** The nesting limit for a policy file: far more than a policy needs, and far less than the stack can handle. */
const MAX_DEPTH = 500;

/**
 * Builds the error for an invalid policy.
 * @param place a path such as `rules[0].level`, or a line and column
 */
export function policyError(why: string, place?: string, cause?: unknown): ColonnadeError {
  return new ColonnadeError('misconfigured', place === undefined ? why : `${place}: ${why}`, {
    ...(place === undefined ? {} : { field: place }),
    ...(cause === undefined ? {} : { cause }),
  });
}

/** Double-quotes a string and escapes its unprintable characters. */
export function quote(text: string): string {
  return JSON.stringify(text.toWellFormed()).replace(
    /[\u007f-\u00a0\u00ad\u2028\u2029\ufeff]/gu,
    (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

type YamlReading = {
  node: Node;
  /** Duplicate keys, in go-yaml's wording: `line 7: key "level" already set in map`. */
  duplicates: readonly string[];
  /** The number of documents after the first, which Kubernetes ignores. */
  ignoredDocuments: number;
};

type Reading = {
  document: YamlDocument;
  lines: LineCounter;
  duplicates: string[];
  open: Set<unknown>;
  nodes: number;
  aliased: number;
  aliasDepth: number;
};

/**
 * Reads the first YAML document as Kubernetes does, with go-yaml 2 followed by a conversion to JSON. A duplicate key
 * keeps its last value, keys are sorted, `yes` is true, and merge keys apply where they appear.
 * @throws ColonnadeError `misconfigured`, with the line and column
 */
export function readYaml(text: string): YamlReading {
  const lines = new LineCounter();
  const documents = parseAllDocuments(text, {
    version: '1.1',
    schema: 'failsafe',
    merge: false,
    uniqueKeys: false,
    prettyErrors: false,
    logLevel: 'error',
    lineCounter: lines,
  });
  const [document, ...others] = 'empty' in documents ? [] : documents;
  if (document === undefined) return { node: { kind: 'null' }, duplicates: [], ignoredDocuments: 0 };
  const directives = document.warnings.filter(({ code }) => code === 'BAD_DIRECTIVE');
  const [fault] = [...document.errors, ...directives];
  if (fault !== undefined) {
    const slip = findYamlSlip(text, fault.pos[0]);
    const { line, col } = lines.linePos(slip?.offset ?? fault.pos[0]);
    throw policyError(
      `not valid YAML: ${slip?.what ?? fault.code.toLowerCase().replaceAll('_', ' ')}`,
      `line ${line} column ${col}`,
      fault,
    );
  }
  const counts = { nodes: 0, aliased: 0, aliasDepth: 0 };
  const reading = { document: document as YamlDocument, lines, duplicates: [], open: new Set(), ...counts };
  const node = readNode(reading, document.contents, 0);
  checkFinite(node);
  return { node, duplicates: reading.duplicates, ignoredDocuments: others.length };
}

/**
 * Reads JSON as Go does: duplicate keys are kept, because the decoder has to see them, and a lone surrogate becomes
 * U+FFFD. `JSON.parse` only checks the syntax. The nodes come from the YAML parser, since all JSON is YAML.
 * @throws ColonnadeError `misconfigured`, with the location of the error
 */
export function readJson(text: string): Node {
  try {
    JSON.parse(text);
  } catch (cause) {
    throw policyError('not valid JSON', placeOfFault(text), cause);
  }
  const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, logLevel: 'silent' } as const;
  const { contents, errors } = parseDocument(text, options);
  if (errors.some(({ code }) => code === 'RESOURCE_EXHAUSTION'))
    throw policyError(`nested more than ${MAX_DEPTH} levels deep`);
  return jsonNode(contents, 0);
}

function jsonNode(node: unknown, depth: number): Node {
  if (depth > MAX_DEPTH) throw policyError(`nested more than ${MAX_DEPTH} levels deep`);
  if (isSeq(node)) return { kind: 'list', items: node.items.map((item) => jsonNode(item, depth + 1)) };
  if (isMap(node)) {
    const entries = node.items.map(({ key, value }) => [textOf(key), jsonNode(value, depth + 1)] as const);
    return { kind: 'map', entries };
  }
  const text = textOf(node);
  if ((node as Scalar).type !== 'PLAIN') return { kind: 'string', value: text };
  if (text === 'null') return { kind: 'null' };
  return text === 'true' || text === 'false'
    ? { kind: 'bool', value: text === 'true' }
    : { kind: 'number', text };
}

function textOf(scalar: unknown): string {
  return String((scalar as Scalar).value).toWellFormed();
}

/**
 * Locates a syntax error with our own parser, because JSON.parse does not always report a location. Returns undefined
 * if the parser stops earlier at a duplicate key.
 */
function placeOfFault(text: string): string | undefined {
  try {
    parseValue(text, { maxDepth: MAX_DEPTH });
  } catch (thrown) {
    if (thrown instanceof ValueError && thrown.code === 'syntax')
      return `line ${thrown.line} column ${thrown.column}`;
  }
  return undefined;
}

/**
 * Rejects infinite numbers, because Kubernetes converts YAML to JSON, which cannot represent them. Only the last value
 * of a duplicate key is checked.
 */
function checkFinite(node: Node): void {
  if (node.kind === 'number' && node.text === 'NaN') throw policyError('numbers must be finite');
  if (node.kind === 'list') for (const item of node.items) checkFinite(item);
  if (node.kind === 'map') for (const [, value] of node.entries) checkFinite(value);
}

function readNode(reading: Reading, node: unknown, depth: number): Node {
  countNode(reading);
  const { anchor = 'a' } = (node ?? {}) as { anchor?: string };
  if (!/^[\w-]+$/u.test(anchor))
    throw policyError('an anchor name has characters other than letters and digits', placeOf(reading, node));
  if (depth > MAX_DEPTH)
    throw policyError(`nested more than ${MAX_DEPTH} levels deep`, placeOf(reading, node));
  if (isAlias(node)) return readAlias(reading, node, depth);
  if (isSeq(node)) {
    return within(reading, node, () => ({
      kind: 'list',
      items: node.items.map((item) => readNode(reading, item, depth + 1)),
    }));
  }
  if (isMap(node)) return within(reading, node, () => readMap(reading, node, depth));
  return isScalar(node) ? readScalar(reading, node) : { kind: 'null' };
}

/** Enforces go-yaml's alias limit: in a document with more than 1,000 nodes, at most 99% may come from aliases. */
function countNode(reading: Reading): void {
  reading.nodes += 1;
  if (reading.aliasDepth > 0) reading.aliased += 1;
  if (reading.aliased > 100 && reading.nodes > 1000 && reading.aliased / reading.nodes > 0.99) {
    throw policyError('aliases expand the document too much');
  }
  if (reading.nodes > 400_000) throw policyError('the document has more than 400,000 nodes');
}

function within(reading: Reading, node: object, read: () => Node): Node {
  if (reading.open.has(node)) throw policyError('an anchor contains itself', placeOf(reading, node));
  reading.open.add(node);
  const result = read();
  reading.open.delete(node);
  return result;
}

function readAlias(reading: Reading, alias: Alias, depth: number): Node {
  const target = alias.resolve(reading.document);
  if (target === undefined)
    throw policyError('an alias refers to an unknown anchor', placeOf(reading, alias));
  reading.aliasDepth += 1;
  const node = readNode(reading, target, depth + 1);
  reading.aliasDepth -= 1;
  return node;
}

function readMap(reading: Reading, map: YAMLMap, depth: number): Node {
  const values = new Map<string, Node>();
  fillMap(reading, map, values, depth);
  const entries = [...values].map(([key, value]) => [key.slice(key.indexOf(':') + 1), value] as const);
  entries.sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  return { kind: 'map', entries };
}

function fillMap(reading: Reading, map: YAMLMap, values: Map<string, Node>, depth: number): void {
  for (const pair of map.items) {
    if (isMergeKey(pair.key)) {
      mergeInto(reading, pair.value, values, depth);
      continue;
    }
    const key = readKey(reading, pair.key, depth);
    const value = readNode(reading, pair.value, depth + 1);
    if (values.has(key.id)) {
      reading.duplicates.push(`line ${lineOf(reading, pair)}: key ${key.shown} already set in map`);
    }
    values.set(key.id, value);
  }
}

function isMergeKey(key: unknown): boolean {
  return (
    isScalar(key) && key.value === '<<' && (key.type === 'PLAIN' || key.tag === 'tag:yaml.org,2002:merge')
  );
}

function mergeInto(reading: Reading, value: unknown, values: Map<string, Node>, depth: number): void {
  if (isSeq(value)) {
    // Merge in reverse, so that earlier items in the list win.
    for (const item of value.items.toReversed())
      mergeInto(reading, mapOnly(reading, item), values, depth + 1);
    return;
  }
  const target = isAlias(value) ? value.resolve(reading.document) : value;
  countNode(reading);
  if (!isMap(target)) throw policyError('<< needs a map or a list of maps', placeOf(reading, value));
  within(reading, target, () => {
    fillMap(reading, target, values, depth + 1);
    return { kind: 'null' };
  });
}

function mapOnly(reading: Reading, item: unknown): unknown {
  const target = isAlias(item) ? item.resolve(reading.document) : item;
  if (isMap(target)) return item;
  throw policyError('<< needs a map or a list of maps', placeOf(reading, item));
}

/**
 * Converts a key to a string, as it would be written in JSON. The ID keeps 1 and "1" apart, because go-yaml treats them
 * as different keys.
 */
function readKey(reading: Reading, key: unknown, depth: number): { id: string; shown: string } {
  const node = readNode(reading, key, depth + 1);
  if (node.kind === 'string') return { id: `string:${node.value}`, shown: quote(node.value) };
  if (node.kind === 'number') return { id: `number:${node.text}`, shown: node.text };
  if (node.kind === 'bool') return { id: `bool:${node.value}`, shown: String(node.value) };
  throw policyError('a key is not a string', placeOf(reading, key));
}

const CORE_TAGS = ['str', 'int', 'float', 'bool', 'null', 'timestamp'].map((t) => `tag:yaml.org,2002:${t}`);

function readScalar(reading: Reading, node: { value: unknown; type?: unknown; tag?: string }): Node {
  const text = String(node.value ?? '');
  const { tag } = node;
  if (tag === 'tag:yaml.org,2002:binary') {
    return { kind: 'string', value: Buffer.from(text, 'base64').toString('utf8') };
  }
  if (tag === 'tag:yaml.org,2002:str') return { kind: 'string', value: text };
  if (tag === undefined ? node.type !== 'PLAIN' : !CORE_TAGS.includes(tag)) {
    return { kind: 'string', value: text };
  }
  const scalar = resolveScalar(text);
  if (tag !== undefined) checkTag(reading, node, tag, scalar.kind);
  if (scalar.kind === 'string') return { kind: 'string', value: text };
  if (scalar.kind === 'int') return { kind: 'number', text: scalar.value.toString() };
  if (scalar.kind !== 'float') return scalar;
  return { kind: 'number', text: String(scalar.value) };
}

function checkTag(reading: Reading, node: unknown, tag: string, kind: string): void {
  const wanted = tag.slice(tag.lastIndexOf(':') + 1);
  if (wanted === kind || (wanted === 'float' && kind === 'int')) return;
  if (wanted === 'timestamp' && kind === 'string') return;
  throw policyError(`a value of type ${kind} cannot be tagged !!${wanted}`, placeOf(reading, node));
}

function lineOf(reading: Reading, pair: Pair): number {
  const at = offsetOf(pair.value) ?? offsetOf(pair.key) ?? 0;
  return reading.lines.linePos(at).line;
}

function offsetOf(node: unknown): number | undefined {
  return (node as { range?: [number, number, number] } | null)?.range?.[0];
}

function placeOf(reading: Reading, node: unknown): string {
  const { line, col } = reading.lines.linePos(offsetOf(node) ?? 0);
  return `line ${line} column ${col}`;
}
