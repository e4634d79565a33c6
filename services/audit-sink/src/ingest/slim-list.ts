import { ColonnadeError } from '@colonnade/contracts';

/** An EventList without its largest bodies. */
export type SlimmedEventList = {
  /** The list's JSON, with `null` in place of each dropped body. */
  text: Buffer;
  /** The indexes of the events that had a body dropped. */
  slimmed: ReadonlySet<number>;
};

type ListSlimmer = {
  /** @throws ColonnadeError `too_large`: the events do not fit even without their bodies */
  write(chunk: Buffer): void;
  end(): SlimmedEventList;
};

/** A run of bytes: either an event's body or the text between two bodies. */
type Segment = { chunks: Buffer[]; bytes: number; eventIndex: number | undefined; isDropped: boolean };

const BODY_FIELDS: ReadonlySet<string> = new Set(['requestObject', 'responseObject']);
const MAX_KEY_LENGTH = 'responseObject'.length;
const DROPPED = Buffer.from('null');
/** The nesting depth of an event's fields: the EventList, its `items`, and the event itself. */
const EVENT_DEPTH = 3;
/** Drop bodies until only this fraction of the limit is used, so that the next chunk doesn't force another drop. */
const TARGET_FILL = 0.75;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPENING: ReadonlySet<number> = new Set([0x7b, 0x5b]);
const CLOSING: ReadonlySet<number> = new Set([0x7d, 0x5d]);

/**
 * Reads an EventList chunk by chunk and keeps at most `maxBytes`, dropping the largest request and response objects
 * first. It does not validate the JSON.
 */
export function createListSlimmer(maxBytes: number): ListSlimmer {
  const segments: Segment[] = [];
  let keptBytes = 0;
  const startSegment = (eventIndex?: number): Segment => {
    const segment: Segment = { chunks: [], bytes: 0, eventIndex, isDropped: false };
    segments.push(segment);
    return segment;
  };
  let current = startSegment();
  const appendChunk = (chunk: Buffer) => {
    if (current.isDropped || chunk.length === 0) return;
    current.chunks.push(chunk);
    current.bytes += chunk.length;
    keptBytes += chunk.length;
    if (keptBytes > maxBytes) keptBytes -= dropLargest(segments, keptBytes - maxBytes * TARGET_FILL);
    if (keptBytes > maxBytes)
      throw new ColonnadeError(
        'too_large',
        `the list is larger than ${maxBytes} bytes even without its bodies`,
      );
  };
  const scan = createScanner();
  return {
    write(chunk) {
      let from = 0;
      scan(chunk, (offset, eventIndex) => {
        appendChunk(chunk.subarray(from, offset));
        from = offset;
        current = startSegment(eventIndex);
      });
      appendChunk(chunk.subarray(from));
    },
    end() {
      const slimmed = segments.flatMap(({ isDropped, eventIndex }) =>
        isDropped && eventIndex !== undefined ? [eventIndex] : [],
      );
      return { text: Buffer.concat(segments.flatMap(({ chunks }) => chunks)), slimmed: new Set(slimmed) };
    },
  };
}

/** @returns how many bytes were freed */
function dropLargest(segments: readonly Segment[], bytesToFree: number): number {
  const bodies = segments.filter(({ eventIndex, isDropped }) => eventIndex !== undefined && !isDropped);
  let freedBytes = 0;
  for (const body of bodies.sort((a, b) => b.bytes - a.bytes)) {
    if (freedBytes >= bytesToFree) break;
    freedBytes += body.bytes - DROPPED.length;
    Object.assign(body, { chunks: [DROPPED], bytes: DROPPED.length, isDropped: true });
  }
  return freedBytes;
}

/**
 * Finds where bodies begin and end in chunked JSON.
 * @returns a function that calls `onEdge` with the offset of each boundary and, at the start of a body, the event's
 * index
 */
function createScanner() {
  let depth = 0;
  let eventIndex = 0;
  let inString = false;
  let isEscaped = false;
  let inBody = false;
  /** The last string read in the list object or an event. It is a key if a colon follows. */
  let text = '';
  let listKey = '';
  return (chunk: Buffer, onEdge: (offset: number, eventIndex?: number) => void) => {
    const endBody = (offset: number) => {
      if (inBody && depth === EVENT_DEPTH) onEdge(offset);
      if (depth === EVENT_DEPTH) inBody = false;
    };
    for (let offset = 0; offset < chunk.length; offset += 1) {
      const code = chunk[offset] as number;
      if (inString) {
        if (isEscaped) isEscaped = false;
        else if (code === BACKSLASH) isEscaped = true;
        else if (code === QUOTE) inString = false;
        else if (depth <= EVENT_DEPTH && text.length <= MAX_KEY_LENGTH) text += String.fromCharCode(code);
      } else if (code === QUOTE) {
        inString = true;
        if (depth <= EVENT_DEPTH) text = '';
      } else if (OPENING.has(code)) depth += 1;
      else if (CLOSING.has(code)) {
        endBody(offset);
        depth -= 1;
      } else if (code === COMMA) {
        endBody(offset);
        if (depth === 2 && listKey === 'items') eventIndex += 1;
      } else if (code === COLON && depth === 1) listKey = text;
      else if (code === COLON && depth === EVENT_DEPTH && listKey === 'items' && BODY_FIELDS.has(text)) {
        inBody = true;
        onEdge(offset + 1, eventIndex);
      }
    }
  };
}
