import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createOutputCapture } from './capture.ts';

/** Feeds `text` to a capture in chunks of `chunkBytes`, and returns what was kept. */
function capture(text: string, limitBytes: number, chunkBytes: number) {
  const lines: string[] = [];
  const stream = createOutputCapture(limitBytes, (line) => lines.push(line));
  const bytes = Buffer.from(text);
  for (let offset = 0; offset < bytes.length; offset += chunkBytes)
    stream.write(bytes.subarray(offset, offset + chunkBytes));
  return { ...stream.end(), lines };
}

for (const chunkBytes of [1, 7, 64, 1000]) {
  test(`in chunks of ${chunkBytes} bytes: keeps short output whole, and the start and end of long output`, () => {
    const short = 'é\n'.repeat(21);
    assert.deepEqual(capture(short, 64, chunkBytes), {
      text: short,
      droppedBytes: 0,
      lines: Array.from({ length: 21 }, () => 'é'),
    });
    const long = `begin\n${'noise\n'.repeat(100)}FATAL: still has 3 volumes\n`;
    const { text, droppedBytes, lines } = capture(long, 64, chunkBytes);
    assert.equal(droppedBytes, long.length - 64);
    assert.equal(text, `${long.slice(0, 16)}\n[${droppedBytes} bytes are left out]\n${long.slice(-48)}`);
    assert.equal(lines.at(-1), 'FATAL: still has 3 volumes');
    assert.equal(lines.join('\n'), text.trimEnd());
  });

  test(`in chunks of ${chunkBytes} bytes: never splits a character`, () => {
    const { text, droppedBytes } = capture(`x${'𝄞'.repeat(50)}yz`, 40, chunkBytes);
    assert.equal(text, `x𝄞𝄞\n[${droppedBytes} bytes are left out]\n${'𝄞'.repeat(7)}yz`);
  });
}

test('a limit of 0 keeps nothing', () => {
  assert.equal(capture('noise\n', 0, 2).droppedBytes, 6);
});
