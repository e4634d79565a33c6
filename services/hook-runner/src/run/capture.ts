import { StringDecoder } from 'node:string_decoder';
import { quantity } from '@colonnade/contracts';

/** Captures one of a hook's output streams. It keeps the start and the end, and counts the bytes dropped in between. */
export type Capture = {
  write(chunk: Buffer): void;
  /** Also flushes the last line, which may lack a newline. */
  end(): { text: string; droppedBytes: number };
};

/** The maximum length of a log line. Longer lines are split. */
const MAX_LINE = 8192;
/** The end gets the larger share, because the reason for a failure usually appears there. */
const SHARE_OF_BEGINNING = 1 / 4;

/**
 * @param limitBytes how much of the stream to keep: a quarter from the start, and the rest from the end
 * @param onLine called with each line, without its newline. Invalid UTF-8 becomes U+FFFD. Lines past the first quarter
 * are delivered when the stream ends, after a line that says how much was dropped.
 */
export function createCapture(limitBytes: number, onLine: (line: string) => void): Capture {
  let decoder = new StringDecoder('utf8');
  let text = '';
  let line = '';
  let room = Math.floor(limitBytes * SHARE_OF_BEGINNING);
  const tail = createTail(limitBytes - room);
  const take = (part: string) => {
    text += part;
    const lines = (line + part).split('\n');
    line = lines.pop() ?? '';
    for (const one of lines) emitLine(one.endsWith('\r') ? one.slice(0, -1) : one, onLine);
    for (; line.length > MAX_LINE; line = line.slice(MAX_LINE)) onLine(line.slice(0, MAX_LINE));
  };
  return {
    write(chunk) {
      const first = chunk.subarray(0, room);
      room -= first.length;
      if (first.length > 0) take(decoder.write(first));
      if (first.length < chunk.length) tail.write(chunk.subarray(first.length));
    },
    end() {
      const { bytes, droppedBytes } = tail.end();
      if (droppedBytes > 0) {
        take(`${line === '' ? '' : '\n'}[${quantity(droppedBytes, 'byte is', 'bytes are')} left out]\n`);
        decoder = new StringDecoder('utf8');
      }
      take(decoder.write(bytes));
      take(decoder.end());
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
      const at = (seenBytes - part.length) % limitBytes;
      const beforeEdge = part.subarray(0, limitBytes - at);
      ring.set(beforeEdge, at);
      ring.set(part.subarray(beforeEdge.length), 0);
    },
    /** Returns the kept bytes, starting at a character boundary. */
    end(): { bytes: Buffer; droppedBytes: number } {
      if (seenBytes <= limitBytes) return { bytes: ring.subarray(0, seenBytes), droppedBytes: 0 };
      const at = limitBytes === 0 ? 0 : seenBytes % limitBytes;
      const kept = Buffer.concat([ring.subarray(at), ring.subarray(0, at)]);
      let cut = 0;
      while (cut < 3 && ((kept[cut] ?? 0) & 0xc0) === 0x80) cut += 1;
      return { bytes: kept.subarray(cut), droppedBytes: seenBytes - limitBytes + cut };
    },
  };
}

function emitLine(line: string, onLine: (line: string) => void): void {
  for (let at = 0; at === 0 || at < line.length; at += MAX_LINE) onLine(line.slice(at, at + MAX_LINE));
}
