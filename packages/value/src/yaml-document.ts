import { type Document, isMap, isScalar, isSeq, parseDocument, Scalar } from 'yaml';
import { createValueErrorAt } from './errors.ts';
import { findYamlMistake, LONE_CR_MESSAGE } from './yaml-mistakes.ts';

/** The total number of nodes and characters that a document's aliases and merges may add. */
export const ALIAS_BUDGET = 100_000;

const MERGE_TAG = 'tag:yaml.org,2002:merge';

/**
 * Unprintable characters, and those on which YAML 1.1 and 1.2 may disagree about line breaks (a lone CR, NEL, LS, PS).
 */
const FORBIDDEN_CHARACTER = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]|\r(?!\n)/;

const CHARACTER_MESSAGES: Readonly<Record<string, string>> = {
  '\r': LONE_CR_MESSAGE,
  '\0': 'a NUL character; if the file is UTF-16, save it as UTF-8',
  '\ufeff': 'a byte order mark; save the file without it',
};

/**
 * Parses one YAML document into nodes, leaving its scalars as strings.
 * @param hasTags the caller resolves tags itself
 * @throws ValueError that gives the position, but never the content
 */
export function parseYamlDocument(text: string, hasTags = false): Document.Parsed {
  const forbiddenOffset = text.search(FORBIDDEN_CHARACTER);
  if (forbiddenOffset >= 0) {
    const reason =
      CHARACTER_MESSAGES[text.charAt(forbiddenOffset)] ??
      'YAML forbids this character; write it as \\uXXXX in double quotes';
    throw createValueErrorAt('syntax', reason, text, forbiddenOffset);
  }
  const document = parseDocument(text, {
    schema: 'failsafe',
    version: '1.2',
    uniqueKeys: false,
    prettyErrors: false,
    logLevel: 'error',
    resolveKnownTags: !hasTags,
    customTags: [{ tag: MERGE_TAG, resolve: (source: string) => source }],
  });
  const warnings = document.warnings.filter(({ code }) => !hasTags || code !== 'TAG_RESOLVE_FAILED');
  const [problem] = [...document.errors, ...warnings];
  if (problem !== undefined) {
    const code = problem.code === 'RESOURCE_EXHAUSTION' ? 'too_deep' : 'syntax';
    const mistake = findYamlMistake(text, problem.pos[0]);
    if (mistake !== undefined)
      throw createValueErrorAt(code, `not valid YAML: ${mistake.message}`, text, mistake.offset);
    // The library's own message may quote the text, which may be a secret.
    throw createValueErrorAt(
      code,
      `not valid YAML: ${problem.code.toLowerCase().replaceAll('_', ' ')}`,
      text,
      problem.pos[0],
    );
  }
  checkFlowScalars(text, document.contents, false);
  return document;
}

/** In a flow collection, libyaml (Salt's parser) reads `?x` as the key `x`, and can't read `:x` or `x:,` at all. */
function checkFlowScalars(text: string, node: unknown, isInFlow: boolean): void {
  if (isMap(node)) {
    for (const { key, value } of node.items) {
      checkFlowScalars(text, key, isInFlow || node.flow === true);
      checkFlowScalars(text, value, isInFlow || node.flow === true);
    }
  } else if (isSeq(node)) {
    for (const item of node.items) checkFlowScalars(text, item, isInFlow || node.flow === true);
  } else if (isInFlow && isScalar(node) && node.type === Scalar.PLAIN) {
    const after = text.slice(node.range?.[1], (node.range?.[1] ?? 0) + 2);
    if (!/^[?:]|:\?/.test(node.source ?? '') && !/^:[,?[\]{}]/.test(after)) return;
    throw createValueErrorAt(
      'syntax',
      'a string in brackets that contains "?" or ":" must be quoted',
      text,
      getNodeOffset(node),
    );
  }
}

/** Whether a node is `<<`, or `!!merge <<` as yamlfmt writes it. */
export function isMergeKey(node: unknown): boolean {
  if (!isScalar(node) || node.source !== '<<') return false;
  return node.tag === undefined ? node.type === Scalar.PLAIN : node.tag === MERGE_TAG;
}

/** Returns the contents of a quoted or block scalar. */
export function getQuotedScalarContent(source: string, scalar: Scalar): string {
  const text = String(scalar.value);
  return endsInsideBlock(source, scalar) ? text.replace(/\n$/, '') : text;
}

/**
 * Whether a block scalar's last line lacks a line break. The library adds one, but YAML 1.2.2 (8.1.1.2) and PyYAML
 * don't.
 */
function endsInsideBlock(text: string, scalar: Scalar): boolean {
  if (scalar.type !== Scalar.BLOCK_LITERAL && scalar.type !== Scalar.BLOCK_FOLDED) return false;
  if (scalar.range?.[1] !== text.length || text.endsWith('\n')) return false;
  if (text.slice(text.lastIndexOf('\n') + 1).trim() !== '') return true;
  throw createValueErrorAt(
    'syntax',
    'spaces at the end of a block, with no line break after them',
    text,
    text.length,
  );
}

/** Returns a node's start offset, or 0 if it has no position. */
export function getNodeOffset(node: unknown): number {
  return (node as { range?: [number, number, number] | null } | null)?.range?.[0] ?? 0;
}
