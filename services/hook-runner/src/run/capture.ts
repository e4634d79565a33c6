import { StringDecoder } from 'node:string_decoder';
import { formatQuantity } from '@colonnade/contracts';

/** Captures one of a hook's output streams. It keeps the start and the end, and counts the bytes dropped in between. */
export type OutputCapture = {
  write(chunk: Buffer): void;
  /** Also flushes the last line, which may lack a newline. */
  end(): { text: string; droppedBytes: number };
};

/** The maximum length of a log line. Longer lines are split. */
const MAX_LINE_LENGTH = 8192;
/** The end gets the larger share, because the reason for a failure usually appears there. */
const HEAD_SHARE = 1 / 4;

/**
 * @param limitBytes how much of the stream to keep: a quarter from the start, and the rest from the end
 * @param onLine called with each line, without its newline. Invalid UTF-8 becomes U+FFFD. Lines past the first quarter
 * are delivered when the stream ends, after a line that says how much was dropped.
 */
export function createOutputCapture(limitBytes: number, onLine: (line: string) => void): OutputCapture {
  let decoder = new StringDecoder('utf8');
  let text = '';
  let line = '';
  let headBytesLeft = Math.floor(limitBytes * HEAD_SHARE);
  const tail = createTail(limitBytes - headBytesLeft);
  const append = (part: string) => {
    text += part;
    const lines = (line + part).split('\n');
    line = lines.pop() ?? '';
    for (const completeLine of lines)
      emitLine(completeLine.endsWith('\r') ? completeLine.slice(0, -1) : completeLine, onLine);
    for (; line.length > MAX_LINE_LENGTH; line = line.slice(MAX_LINE_LENGTH))
      onLine(line.slice(0, MAX_LINE_LENGTH));
  };
  return {
    write(chunk) {
      const first = chunk.subarray(0, headBytesLeft);
      headBytesLeft -= first.length;
      if (first.length > 0) append(decoder.write(first));
      if (first.length < chunk.length) tail.write(chunk.subarray(first.length));
    },
    end() {
      const { bytes, droppedBytes } = tail.end();
      if (droppedBytes > 0) {
        append(
          `${line === '' ? '' : '\n'}[${formatQuantity(droppedBytes, 'byte is', 'bytes are')} left out]\n`,
        );
        decoder = new StringDecoder('utf8');
      }
      append(decoder.write(bytes));
      append(decoder.end());
      if (line !== '') emitLine(line, onLine);
      line = '';
      return { text, droppedBytes };
    },
  };
}

/** Keeps the last `limitBytes` bytes in a ring buffer. */
function createTail(limitBytes: number) {
  let ring = Buffer.alloc(0);
  let seenBytes = 0;
  return {
    write(chunk: Buffer): void {
      if (ring.length === 0) ring = Buffer.alloc(limitBytes);
      const part = chunk.subarray(Math.max(0, chunk.length - limitBytes));
      seenBytes += chunk.length;
      if (part.length === 0) return;
      const offset = (seenBytes - part.length) % limitBytes;
      const beforeEdge = part.subarray(0, limitBytes - offset);
      ring.set(beforeEdge, offset);
      ring.set(part.subarray(beforeEdge.length), 0);
    },
    /** Returns the kept bytes, starting at a character boundary. */
    end(): { bytes: Buffer; droppedBytes: number } {
      if (seenBytes <= limitBytes) return { bytes: ring.subarray(0, seenBytes), droppedBytes: 0 };
      const offset = limitBytes === 0 ? 0 : seenBytes % limitBytes;
      const tailBytes = Buffer.concat([ring.subarray(offset), ring.subarray(0, offset)]);
      let skippedBytes = 0;
      while (skippedBytes < 3 && ((tailBytes[skippedBytes] ?? 0) & 0xc0) === 0x80) skippedBytes += 1;
      return { bytes: tailBytes.subarray(skippedBytes), droppedBytes: seenBytes - limitBytes + skippedBytes };
    },
  };
}

function emitLine(line: string, onLine: (line: string) => void): void {
  for (let offset = 0; offset === 0 || offset < line.length; offset += MAX_LINE_LENGTH)
    onLine(line.slice(offset, offset + MAX_LINE_LENGTH));
}
