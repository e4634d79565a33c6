import type { Random } from '@colonnade/test-support/random';

/** A document to write as JSON or YAML. Maps may contain duplicate keys. */
export type DocumentTree =
  | { text: string }
  /** Written verbatim in both JSON and YAML. */
  | { literal: string }
  | { list: DocumentTree[] }
  | { map: [string, DocumentTree][] };

export function toJson(tree: DocumentTree, random: Random): string {
  const gap = () => random.pick(['', '', ' ', '\n', '\t', ' \r\n ']);
  const write = (node: DocumentTree): string => {
    if ('text' in node) return writeText(node.text, random);
    if ('literal' in node) return node.literal;
    if ('list' in node) return `[${gap()}${node.list.map(write).join(`${gap()},${gap()}`)}${gap()}]`;
    const entries = node.map.map(
      ([key, value]) => `${writeText(key, random)}${gap()}:${gap()}${write(value)}`,
    );
    return `{${gap()}${entries.join(`${gap()},${gap()}`)}${gap()}}`;
  };
  return `${gap()}${write(tree)}${gap()}`;
}

function writeText(text: string, random: Random): string {
  const json = JSON.stringify(text);
  if (!random.chance(0.1)) return json;
  return json.replace(/[a-z/]/u, (char) =>
    char === '/' ? '\\/' : `\\u00${char.charCodeAt(0).toString(16)}`,
  );
}

/** Plain scalars that every YAML version reads as strings. */
const PLAIN = /^[a-zA-Z][a-zA-Z0-9_:./-]*[a-zA-Z0-9]$/u;
const KEYWORD = /^(?:y|n|yes|no|on|off|true|false|null|~)$/iu;

export function toYaml(tree: DocumentTree, random: Random): string {
  const head = random.pick(['', '', '', '---\n', '# a policy\n', '\ufeff', '%YAML 1.1\n---\n']);
  const tail = random.pick(['\n', '\n', '', '\n...\n', '\n# the end\n']);
  return `${head}${writeBlock(tree, 0, random)}${tail}`;
}

function writeBlock(tree: DocumentTree, indent: number, random: Random): string {
  const pad = ' '.repeat(indent);
  if ('list' in tree && tree.list.length > 0 && !random.chance(0.2)) {
    return tree.list.map((item) => `${pad}- ${writeBlock(item, indent + 2, random).trimStart()}`).join('\n');
  }
  if ('map' in tree && tree.map.length > 0 && !random.chance(0.1)) {
    return tree.map.map(([key, value]) => `${pad}${writeEntry(key, value, indent, random)}`).join('\n');
  }
  return writeFlow(tree, random);
}

function writeEntry(key: string, value: DocumentTree, indent: number, random: Random): string {
  const start = `${writeScalar(key, random)}:`;
  const comment = random.chance(0.05) ? ' # why' : '';
  const isBlock = ('list' in value && value.list.length > 0) || ('map' in value && value.map.length > 0);
  if (!isBlock) return `${start} ${writeFlow(value, random)}${comment}`;
  // A list may have the same indentation as its key.
  const inner = 'list' in value && random.chance(0.5) ? indent : indent + 2;
  const block = writeBlock(value, inner, random);
  const isFlow = block.startsWith('[') || block.startsWith('{');
  return isFlow ? `${start} ${block}${comment}` : `${start}${comment}\n${block}`;
}

function writeFlow(tree: DocumentTree, random: Random): string {
  if ('text' in tree) return writeScalar(tree.text, random);
  if ('literal' in tree) return tree.literal;
  if ('list' in tree) return `[${tree.list.map((item) => writeFlow(item, random)).join(', ')}]`;
  const entries = tree.map.map(([key, value]) => `${writeScalar(key, random)}: ${writeFlow(value, random)}`);
  return `{${entries.join(', ')}}`;
}

function writeScalar(text: string, random: Random): string {
  if (PLAIN.test(text) && !text.includes(': ') && !KEYWORD.test(text) && random.chance(0.7)) return text;
  const simple = /^[\x20-\x7e]*$/u.test(text);
  if (simple && random.chance(0.4)) return `'${text.replaceAll("'", "''")}'`;
  return JSON.stringify(text).replace(/[\u2028\u2029]/gu, (char) => `\\u${char.charCodeAt(0).toString(16)}`);
}
