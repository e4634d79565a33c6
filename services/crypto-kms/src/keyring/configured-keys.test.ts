import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { loadKek } from './configured-keys.ts';

let dir: string;
const key = randomBytes(32);
const kid = 'core-kek-v1';
before(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'colonnade-kek-'));
});
after(() => rm(dir, { recursive: true }));

async function writeKeyFile(content: string | Buffer, mode = 0o600): Promise<string> {
  const file = path.join(dir, randomBytes(6).toString('hex'));
  await writeFile(file, content);
  await chmod(file, mode);
  return file;
}

test('returns no KEK if none is configured', () => assert.equal(loadKek({ kid }), undefined));

describe('loads the same key from every supported form', () => {
  const table: [string, () => Promise<{ file?: string; base64?: string }>][] = [
    ['base64 in the environment', async () => ({ base64: key.toString('base64') })],
    ['base64 in a file', async () => ({ file: await writeKeyFile(key.toString('base64')) })],
    ['base64 and a line end', async () => ({ file: await writeKeyFile(`${key.toString('base64')}\n`) })],
    ['base64 and CR LF', async () => ({ file: await writeKeyFile(`${key.toString('base64')}\r\n`) })],
    ...(['utf8', 'utf16le'] as const).map((encoding): [string, () => Promise<{ file: string }>] => [
      `base64 in ${encoding} with a byte order mark`,
      async () => ({
        file: await writeKeyFile(Buffer.from(`\ufeff${key.toString('base64')}\r\n`, encoding)),
      }),
    ]),
    ['the bytes themselves', async () => ({ file: await writeKeyFile(key) })],
    ['a file nobody may write', async () => ({ file: await writeKeyFile(key, 0o400) })],
  ];
  for (const [name, source] of table) {
    test(name, async () => {
      const kek = loadKek({ ...(await source()), kid });
      assert.equal(kek?.kid, kid);
      assert.deepEqual(kek?.key.export(), key);
    });
  }
});

test('keeps raw bytes that begin like a byte order mark', async () => {
  for (const mark of ['efbbbf', 'fffe', 'feff']) {
    const raw = Buffer.from(mark.padEnd(64, '41'), 'hex');
    assert.deepEqual(loadKek({ file: await writeKeyFile(raw), kid })?.key.export(), raw);
  }
});

describe('rejects a bad key, explaining why without printing it', () => {
  const b64 = (bytes: number) => randomBytes(bytes).toString('base64');
  const table: [string, () => Promise<{ file?: string; base64?: string }>, RegExp][] = [
    ['16 bytes', async () => ({ base64: b64(16) }), /holds 16 bytes, but the KEK must be exactly 32/u],
    ['33 bytes', async () => ({ base64: b64(33) }), /holds 33 bytes/u],
    ['a line end in the environment', async () => ({ base64: `${b64(32)}\n` }), /not standard base64/u],
    [
      'base64url',
      async () => ({ base64: Buffer.alloc(32, 0xff).toString('base64url') }),
      /not standard base64/u,
    ],
    ['no padding', async () => ({ base64: b64(32).slice(0, -1) }), /not standard base64/u],
    [
      'a passphrase',
      async () => ({ file: await writeKeyFile('correct horse battery staple') }),
      /not standard base64/u,
    ],
    [
      'a passphrase of 32 letters',
      async () => ({ file: await writeKeyFile('a'.repeat(32)) }),
      /32 characters of text/u,
    ],
    [
      '31 raw bytes',
      async () => ({ file: await writeKeyFile(Buffer.alloc(31, 0x80)) }),
      /not standard base64/u,
    ],
    ['an empty file', async () => ({ file: await writeKeyFile('') }), /holds 0 bytes/u],
    ['two lines', async () => ({ file: await writeKeyFile(`${b64(32)}\n\n`) }), /not standard base64/u],
    ['a file its group may read', async () => ({ file: await writeKeyFile(key, 0o640) }), /chmod 600/u],
    ['a file everyone may read', async () => ({ file: await writeKeyFile(key, 0o604) }), /chmod 600/u],
    ['a folder', async () => ({ file: dir }), /cannot be read/u],
  ];
  for (const [name, source, message] of table) {
    test(name, async () => {
      const keySource = await source();
      assert.throws(
        () => loadKek({ ...keySource, kid }),
        (error: Error & { code?: string }) => {
          assert.equal(error.code, 'misconfigured');
          assert.match(error.message, message);
          if (keySource.base64 !== undefined) assert.ok(!error.message.includes(keySource.base64.trim()));
          return true;
        },
      );
    });
  }
});
