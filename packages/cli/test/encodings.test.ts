// Each kind of file that the CLI reads may be UTF-8 or marked UTF-16, and nothing else.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { text as readStream } from 'node:stream/consumers';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { readWorkingTree } from '../src/files/folder.ts';
import { readAuditPolicy } from '../src/host/audit-files.ts';
import { openRecordFile } from '../src/host/record-file.ts';
import { readDocument, readPillarValue } from '../src/terminal/input.ts';
import type { Output } from '../src/terminal/output.ts';

const out = { note() {} } as unknown as Output;
const readValue = (file: string, as?: string) => readPillarValue(out, { 'value-file': file, as });

const READERS: [title: string, text: string, read: (file: string) => Promise<unknown>][] = [
  ['a value', 'a: é\n', readValue],
  ['a value as text', 'é\r\nb\r\n', (file) => readValue(file, 'text')],
  ['a document', 'a: é\n', readDocument],
  [
    'an audit policy',
    '# é\napiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None}]\n',
    readAuditPolicy,
  ],
  [
    'an import',
    'kind: master\nid: é\n',
    async (file) => readStream(await (await openRecordFile(out, file, 'yaml')).open()),
  ],
  [
    'a long import',
    `kind: master\n#${'-'.repeat(100_000)}\nid: é\n`,
    async (file) => (await openRecordFile(out, file, 'yaml')).format,
  ],
  [
    'an estate file',
    'pillars: {a: é}\n',
    async (file) => {
      const { texts, problems } = readWorkingTree(path.dirname(file));
      if (problems[0]) throw new Error(`${problems[0].file}: ${problems[0].reason}`);
      return texts;
    },
  ],
];

for (const [title, text, read] of READERS)
  test(title, async () => {
    await using dir = await tempDir('encodings');
    const file = path.join(dir.path, 'base.yaml');
    const readAs = (content: string, encoding: BufferEncoding) => {
      writeFileSync(file, content, encoding);
      return read(file);
    };
    const expected = await readAs(text, 'utf8');
    for (const encoding of ['utf8', 'utf16le'] as const)
      assert.deepEqual(await readAs(`\ufeff${text}`, encoding), expected);
    await assert.rejects(readAs(text, 'latin1'), /base\.yaml.* save it as UTF-8/u);
  });

test('--as binary keeps every byte', async () => {
  await using dir = await tempDir('encodings');
  const file = path.join(dir.path, 'key');
  writeFileSync(file, Buffer.from([0xff, 0xfe, 0x61, 0]));
  assert.deepEqual({ ...((await readValue(file, 'binary')) as object) }, { '!binary': '//5hAA==' });
});
