import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { pack } from 'tar-stream';
import { packTar, unpackTar } from '../src/folder-copy/tar.ts';

const FILES = [
  { name: 'colonnade.yaml', bytes: Buffer.from('hosts: []\n'), isExecutable: false },
  { name: `hooks.d/${'é'.repeat(60)}`, bytes: Buffer.from([0, 255]), isExecutable: true },
  { name: 'secrets/empty', bytes: Buffer.alloc(0), isExecutable: false },
];
/** `FILES` as stored copies have them: GNU's long names, no owner or time, and compressed. */
const STORED_COPY =
  'H4sIAAAAAAAAA+3WSw7CIBAA0K49BSeAKRZMXHkAbmBcNC1R0xZMwUWP5Dk8mEbjRvytKCadx24ImSFkMlS2tcaUtaZD2bVZFAAAEuBt/C7nQVzyeZGR1xMRHJ0ve0LGSPWPdtZ5tyTrzSx1JSgFyihbKWu2am+aSDkeXf4pDhzyIC4KKTOiItXzZPL9bxtHa3Y+pVmp7z91Y7z/rccX3+Y/BPO/EIILnP+juKQuAKXkdNVr75juDn6IlOPn/z/YA5A5/v8RQiiuK11v0MMAEgAA';

test('files keep their names, bytes and modes', async () => {
  assert.deepEqual(await unpackTar(await packTar(FILES)), FILES);
});

test("a stored copy in GNU's format is read whole", async () => {
  assert.deepEqual(await unpackTar(Buffer.from(STORED_COPY, 'base64')), FILES);
});

test('a cut archive, other bytes and a link are refused', async () => {
  const link = pack();
  link.entry({ name: 'files/a', type: 'symlink', linkname: 'b' });
  link.finalize();
  for (const bytes of [(await packTar(FILES)).subarray(0, 515), Buffer.alloc(1024, 'x'), await buffer(link)])
    await assert.rejects(unpackTar(bytes), /is not a valid archive/u);
});
