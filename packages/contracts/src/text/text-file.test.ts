import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { decodeTextFile, decodeTextStream } from './text-file.ts';

const TEXT = 'é😀\r\nb\n';
const utf16 = (text: string) => Buffer.from(text, 'utf16le');

async function decodeByteByByte(bytes: Buffer): Promise<string> {
  const chunks = Readable.from(Array.from(bytes, (byte) => Uint8Array.of(byte)));
  return (await Array.fromAsync(decodeTextStream(chunks, 'a.txt'))).join('');
}

test('UTF-8 and marked UTF-16 give the same text, without the mark', async () => {
  for (const text of [TEXT, 'a', '']) {
    const marked = `\ufeff${text}`;
    for (const bytes of [Buffer.from(text), Buffer.from(marked), utf16(marked), utf16(marked).swap16()]) {
      assert.equal(decodeTextFile(bytes, 'a.txt'), text);
      assert.equal(await decodeByteByByte(bytes), text);
    }
  }
});

test('anything else is refused with the name of the file', async () => {
  const utf32 = Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]);
  const error = { code: 'misconfigured', message: /^a\.txt .*; save it as UTF-8$/u };
  for (const bytes of [
    Buffer.from('café', 'latin1'),
    utf16('ab'),
    utf16('\ufeff\ud800'),
    utf16('\ufeffab').subarray(0, 5),
    utf32,
  ]) {
    assert.throws(() => decodeTextFile(bytes, 'a.txt'), error);
    await assert.rejects(decodeByteByByte(bytes), error);
  }
});
