import { ColonnadeError } from '@colonnade/contracts';
import { findYamlMistake, parseValue, ValueError } from '@colonnade/value';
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
import { resolveYamlScalar } from './scalar.ts';

/** An untyped parsed document. Maps keep all their entries in order, including duplicate keys. */
export type DocumentNode =
  | { kind: 'null' }
  | { kind: 'bool'; value: boolean }
  /** A number, kept as a string in JSON notation. */
  | { kind: 'number'; text: string }
  | { kind: 'string'; value: string }
  | { kind: 'list'; items: readonly DocumentNode[] }
  | { kind: 'map'; entries: readonly (readonly [key: string, value: DocumentNode])[] };

/** The nesting limit for a policy file: far more than a policy needs, and far less than the stack can handle. */
const MAX_DEPTH = 500;

/**
 * Builds the error for an invalid policy.
 * @param location a path such as `rules[0].level`, or a line and column
 */
export function createPolicyError(reason: string, location?: string, cause?: unknown): ColonnadeError {
  return new ColonnadeError('misconfigured', location === undefined ? reason : `${location}: ${reason}`, {
    ...(location === undefined ? {} : { field: location }),
    ...(cause === undefined ? {} : { cause }),
  });
}

/** Double-quotes a string and escapes its unprintable characters. */
export function quote(text: string): string {
  return JSON.stringify(text.toWellFormed()).replace(
    /[\u007f-\u00a0\u00ad\u2028\u2029\ufeff]/gu,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

type ParsedYaml = {
  node: DocumentNode;
  /** Duplicate keys, in go-yaml's wording: `line 7: key "level" already set in map`. */
  duplicates: readonly string[];
  /** The number of documents after the first, which Kubernetes ignores. */
  ignoredDocuments: number;
};

type ParseState = {
  document: YamlDocument;
  lines: LineCounter;
  duplicates: string[];
  openNodes: Set<unknown>;
  nodes: number;
  aliased: number;
  aliasDepth: number;
};

/**
 * Reads the first YAML document as Kubernetes does, with go-yaml 2 followed by a conversion to JSON. A duplicate key
 * keeps its last value, keys are sorted, `yes` is true, and merge keys apply where they appear.
 * @throws ColonnadeError `misconfigured`, with the line and column
 */
export function parseYamlDocument(text: string): ParsedYaml {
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
  const [error] = [...document.errors, ...directives];
  if (error !== undefined) {
    const mistake = findYamlMistake(text, error.pos[0]);
    const { line, col } = lines.linePos(mistake?.offset ?? error.pos[0]);
    throw createPolicyError(
      `not valid YAML: ${mistake?.message ?? error.code.toLowerCase().replaceAll('_', ' ')}`,
      `line ${line} column ${col}`,
      error,
    );
  }
  const state = {
    document: document as YamlDocument,
    lines,
    duplicates: [],
    openNodes: new Set(),
    nodes: 0,
    aliased: 0,
    aliasDepth: 0,
  };
  const node = readNode(state, document.contents, 0);
  checkFinite(node);
  return { node, duplicates: state.duplicates, ignoredDocuments: others.length };
}

/**
 * Reads JSON as Go does: duplicate keys are kept, because the decoder has to see them, and a lone surrogate becomes
 * U+FFFD. `JSON.parse` only checks the syntax. The nodes come from the YAML parser, since all JSON is YAML.
 * @throws ColonnadeError `misconfigured`, with the location of the error
 */
export function parseJsonDocument(text: string): DocumentNode {
  try {
    JSON.parse(text);
  } catch (cause) {
    throw createPolicyError('not valid JSON', locateSyntaxError(text), cause);
  }
  const options = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, logLevel: 'silent' } as const;
  const { contents, errors } = parseDocument(text, options);
  if (errors.some(({ code }) => code === 'RESOURCE_EXHAUSTION'))
    throw createPolicyError(`nested more than ${MAX_DEPTH} levels deep`);
  return toJsonNode(contents, 0);
}

function toJsonNode(node: unknown, depth: number): DocumentNode {
  if (depth > MAX_DEPTH) throw createPolicyError(`nested more than ${MAX_DEPTH} levels deep`);
  if (isSeq(node)) return { kind: 'list', items: node.items.map((item) => toJsonNode(item, depth + 1)) };
  if (isMap(node)) {
    const entries = node.items.map(
      ({ key, value }) => [getScalarText(key), toJsonNode(value, depth + 1)] as const,
    );
    return { kind: 'map', entries };
  }
  const text = getScalarText(node);
  if ((node as Scalar).type !== 'PLAIN') return { kind: 'string', value: text };
  if (text === 'null') return { kind: 'null' };
  return text === 'true' || text === 'false'
    ? { kind: 'bool', value: text === 'true' }
    : { kind: 'number', text };
}

function getScalarText(scalar: unknown): string {
  return String((scalar as Scalar).value).toWellFormed();
}

/**
 * Locates a syntax error with our own parser, because JSON.parse does not always report a location. Returns undefined
 * if the parser stops earlier at a duplicate key.
 */
function locateSyntaxError(text: string): string | undefined {
  try {
    parseValue(text, { maxDepth: MAX_DEPTH });
  } catch (error) {
    if (error instanceof ValueError && error.code === 'syntax')
      return `line ${error.line} column ${error.column}`;
  }
  return undefined;
}

/**
 * Rejects infinite numbers, because Kubernetes converts YAML to JSON, which cannot represent them. Only the last value
 * of a duplicate key is checked.
 */
function checkFinite(node: DocumentNode): void {
  if (node.kind === 'number' && node.text === 'NaN') throw createPolicyError('numbers must be finite');
  if (node.kind === 'list') for (const item of node.items) checkFinite(item);
  if (node.kind === 'map') for (const [, value] of node.entries) checkFinite(value);
}

function readNode(state: ParseState, node: unknown, depth: number): DocumentNode {
  countNode(state);
  const { anchor = 'a' } = (node ?? {}) as { anchor?: string };
  if (!/^[\w-]+$/u.test(anchor))
    throw createPolicyError(
      'an anchor name has characters other than letters and digits',
      formatLocation(state, node),
    );
  if (depth > MAX_DEPTH)
    throw createPolicyError(`nested more than ${MAX_DEPTH} levels deep`, formatLocation(state, node));
  if (isAlias(node)) return readAlias(state, node, depth);
  if (isSeq(node)) {
    return withCycleGuard(state, node, () => ({
      kind: 'list',
      items: node.items.map((item) => readNode(state, item, depth + 1)),
    }));
  }
  if (isMap(node)) return withCycleGuard(state, node, () => readMap(state, node, depth));
  return isScalar(node) ? readScalar(state, node) : { kind: 'null' };
}

/** Enforces go-yaml's alias limit: in a document with more than 1,000 nodes, at most 99% may come from aliases. */
function countNode(state: ParseState): void {
  state.nodes += 1;
  if (state.aliasDepth > 0) state.aliased += 1;
  if (state.aliased > 100 && state.nodes > 1000 && state.aliased / state.nodes > 0.99) {
    throw createPolicyError('aliases expand the document too much');
  }
  if (state.nodes > 400_000) throw createPolicyError('the document has more than 400,000 nodes');
}

function withCycleGuard(state: ParseState, node: object, read: () => DocumentNode): DocumentNode {
  if (state.openNodes.has(node))
    throw createPolicyError('an anchor contains itself', formatLocation(state, node));
  state.openNodes.add(node);
  const result = read();
  state.openNodes.delete(node);
  return result;
}

function readAlias(state: ParseState, alias: Alias, depth: number): DocumentNode {
  const target = alias.resolve(state.document);
  if (target === undefined)
    throw createPolicyError('an alias refers to an unknown anchor', formatLocation(state, alias));
  state.aliasDepth += 1;
  const node = readNode(state, target, depth + 1);
  state.aliasDepth -= 1;
  return node;
}

function readMap(state: ParseState, map: YAMLMap, depth: number): DocumentNode {
  const values = new Map<string, DocumentNode>();
  fillMap(state, map, values, depth);
  const entries = [...values].map(([key, value]) => [key.slice(key.indexOf(':') + 1), value] as const);
  entries.sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  return { kind: 'map', entries };
}

function fillMap(state: ParseState, map: YAMLMap, values: Map<string, DocumentNode>, depth: number): void {
  for (const pair of map.items) {
    if (isMergeKey(pair.key)) {
      mergeInto(state, pair.value, values, depth);
      continue;
    }
    const key = readKey(state, pair.key, depth);
    const value = readNode(state, pair.value, depth + 1);
    if (values.has(key.id)) {
      state.duplicates.push(`line ${getLineNumber(state, pair)}: key ${key.label} already set in map`);
    }
    values.set(key.id, value);
  }
}

function isMergeKey(key: unknown): boolean {
  return (
    isScalar(key) && key.value === '<<' && (key.type === 'PLAIN' || key.tag === 'tag:yaml.org,2002:merge')
  );
}

function mergeInto(
  state: ParseState,
  value: unknown,
  values: Map<string, DocumentNode>,
  depth: number,
): void {
  if (isSeq(value)) {
    // Merge in reverse, so that earlier items in the list win.
    for (const item of value.items.toReversed()) mergeInto(state, requireMap(state, item), values, depth + 1);
    return;
  }
  const target = isAlias(value) ? value.resolve(state.document) : value;
  countNode(state);
  if (!isMap(target))
    throw createPolicyError('<< needs a map or a list of maps', formatLocation(state, value));
  withCycleGuard(state, target, () => {
    fillMap(state, target, values, depth + 1);
    return { kind: 'null' };
  });
}

function requireMap(state: ParseState, item: unknown): unknown {
  const target = isAlias(item) ? item.resolve(state.document) : item;
  if (isMap(target)) return item;
  throw createPolicyError('<< needs a map or a list of maps', formatLocation(state, item));
}

/**
 * Converts a key to a string, as it would be written in JSON. The ID keeps 1 and "1" apart, because go-yaml treats them
 * as different keys.
 */
function readKey(state: ParseState, key: unknown, depth: number): { id: string; label: string } {
  const node = readNode(state, key, depth + 1);
  if (node.kind === 'string') return { id: `string:${node.value}`, label: quote(node.value) };
  if (node.kind === 'number') return { id: `number:${node.text}`, label: node.text };
  if (node.kind === 'bool') return { id: `bool:${node.value}`, label: String(node.value) };
  throw createPolicyError('a key is not a string', formatLocation(state, key));
}

const CORE_TAGS = ['str', 'int', 'float', 'bool', 'null', 'timestamp'].map(
  (name) => `tag:yaml.org,2002:${name}`,
);

function readScalar(state: ParseState, node: { value: unknown; type?: unknown; tag?: string }): DocumentNode {
  const text = String(node.value ?? '');
  const { tag } = node;
  if (tag === 'tag:yaml.org,2002:binary') {
    return { kind: 'string', value: Buffer.from(text, 'base64').toString('utf8') };
  }
  if (tag === 'tag:yaml.org,2002:str') return { kind: 'string', value: text };
  if (tag === undefined ? node.type !== 'PLAIN' : !CORE_TAGS.includes(tag)) {
    return { kind: 'string', value: text };
  }
  const scalar = resolveYamlScalar(text);
  if (tag !== undefined) checkTag(state, node, tag, scalar.kind);
  if (scalar.kind === 'string') return { kind: 'string', value: text };
  if (scalar.kind === 'int') return { kind: 'number', text: scalar.value.toString() };
  if (scalar.kind !== 'float') return scalar;
  return { kind: 'number', text: String(scalar.value) };
}

function checkTag(state: ParseState, node: unknown, tag: string, kind: string): void {
  const expectedKind = tag.slice(tag.lastIndexOf(':') + 1);
  if (expectedKind === kind || (expectedKind === 'float' && kind === 'int')) return;
  if (expectedKind === 'timestamp' && kind === 'string') return;
  throw createPolicyError(
    `a value of type ${kind} cannot be tagged !!${expectedKind}`,
    formatLocation(state, node),
  );
}

function getLineNumber(state: ParseState, pair: Pair): number {
  const offset = getOffset(pair.value) ?? getOffset(pair.key) ?? 0;
  return state.lines.linePos(offset).line;
}

function getOffset(node: unknown): number | undefined {
  return (node as { range?: [number, number, number] } | null)?.range?.[0];
}

function formatLocation(state: ParseState, node: unknown): string {
  const { line, col } = state.lines.linePos(getOffset(node) ?? 0);
  return `line ${line} column ${col}`;
}
