import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type BulkFormat, LIMITS } from '@colonnade/contracts';
import { z } from 'zod';
import { createTruncationCheck, readRecordGroups } from './read-records.ts';

/**
 * In `file`, `b` begins an export, `o` begins a version 1 export, a digit is an end marker with that record count, and
 * `.` is a record.
 */
function checkFile(file: string): string {
  const truncationCheck = createTruncationCheck();
  try {
    for (const symbol of file) {
      if (symbol === '.') truncationCheck.count();
      else if (symbol === 'b') truncationCheck.mark({ kind: 'estate', version: 2, clock: 7 });
      else if (symbol === 'o') truncationCheck.mark({ kind: 'estate', version: 1, clock: 7 });
      else truncationCheck.mark({ kind: 'estate', version: 2, records: Number(symbol) });
    }
    truncationCheck.end();
    return 'whole';
  } catch (error) {
    return (error as Error).message.split(';')[0] ?? '';
  }
}

describe('detecting truncated exports', () => {
  const overlapMessage = 'an export begins before the previous export has ended';
  const cases: readonly (readonly [file: string, result: string])[] = [
    ['', 'whole'],
    ['...', 'whole'],
    ['o..', 'whole'],
    ['o..o', 'whole'],
    ['b0', 'whole'],
    ['b..2', 'whole'],
    ['.b..2', 'whole'],
    ['b..2b.1', 'whole'],
    ['b..2o', 'whole'],
    ['b', 'the export is truncated: the file ends after 0 records, without an end marker'],
    ['b..', 'the export is truncated: the file ends after 2 records, without an end marker'],
    ['b..2b.', 'the export is truncated: the file ends after 1 record, without an end marker'],
    ['b.2', 'the export had 2 records, but the file has 1'],
    ['b...2', 'the export had 2 records, but the file has 3'],
    ['b..2.', 'it comes after the end of the export'],
    ['..2', 'it ends an export that has no beginning'],
    ['b..22', 'it ends an export that has no beginning'],
    ['b.b.1', overlapMessage],
    ['b.o.1', overlapMessage],
  ];
  for (const [file, result] of cases)
    test(`"${file}": ${result}`, () => assert.equal(checkFile(file), result));
});

describe('groups of records', () => {
  const readGroups = (format: BulkFormat, ...chunks: Uint8Array[]) =>
    readRecordGroups(ReadableStream.from(chunks), format, z.unknown());
  const readGroupSizes = (format: BulkFormat, text: string) =>
    Array.fromAsync(readGroups(format, Buffer.from(text)), ({ length }) => length);

  test('groups are smaller when records are long or may expand through aliases', async () => {
    const rows = LIMITS.importStageRows;
    assert.deepEqual(await readGroupSizes('json', '"&*"\n'.repeat(rows + 1)), [rows, 1]);
    assert.deepEqual(
      await readGroupSizes('json', `"${'x'.repeat(LIMITS.importRecordBytes / 2)}"\n`.repeat(3)),
      [2, 1],
    );
    assert.deepEqual(await readGroupSizes('yaml', '---\na: &a [x]\nb: *a\n'.repeat(3)), [1, 1, 1]);
  });

  test('yields the readable records before failing on the rest', async () => {
    const groups = readGroups('json', Buffer.from('"a"\n\n"b"\n'), Buffer.from([0xff]));
    const { value } = await groups.next();
    assert.deepEqual(
      value.map(({ line }: { line: number }) => line),
      [1, 3],
    );
    await assert.rejects(groups.next(), { code: 'bad_request' });
  });
});
