import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BusEvidence } from '../evidence.ts';
import { lostFilesCheck } from './lost-files.ts';

async function getAdvice(faults: string[]): Promise<string> {
  const files = faults.map((fault) => ({ path: '/data/file', fault }));
  const vitals = [{ service: 'crypto-kms', host: 'a', lost_files: { pid: 7, count: files.length, files } }];
  const findings = await lostFilesCheck.run({ vitals } as unknown as BusEvidence);
  return `${findings?.[0]?.problem?.title}. ${findings?.[0]?.problem?.detail}`;
}

test('a file that has replaced the loaded one may be the real one', async () => {
  for (const fault of ['holds a different key', 'was replaced by another file']) {
    const advice = await getAdvice(['is missing', fault]);
    assert.doesNotMatch(advice, /^Don't restart/u);
    assert.match(advice, /real files back, leave them in place and restart.*Otherwise.*"kill -USR2 7"/u);
  }
});

test('a process with the only copy must not be restarted', async () => {
  assert.match(await getAdvice(['is missing']), /^Don't restart.*"kill -USR2 7"/u);
});
