import { ColonnadeError } from '@colonnade/contracts';

/** An EventList without its largest bodies. */
export type SlimList = {
  /** The list's JSON, with `null` in place of each dropped body. */
  text: Buffer;
  /** The indexes of the events that had a body dropped. */
  slimmed: ReadonlySet<number>;
};

type ListSlimmer = {
  /** @throws ColonnadeError `too_large`: the events do not fit even without their bodies */
  write(part: Buffer): void;
  end(): SlimList;
};

/** A run of bytes: either an event's body or the text between two bodies. */
type Piece = { parts: Buffer[]; bytes: number; event: number | undefined; isDropped: boolean };

const BODIES: ReadonlySet<string> = new Set(['requestObject', 'responseObject']);
const LONGEST_KEY = 'responseObject'.length;
const DROPPED = Buffer.from('null');
/** The nesting depth of an event's fields: the EventList, its `items`, and the event itself. */
const EVENT_DEPTH = 3;
/** Drop bodies until only this fraction of the limit is used, so that the next chunk doesn't force another drop. */
const TARGET_FILL = 0.75;

const [QUOTE, BACKSLASH, COMMA, COLON] = [0x22, 0x5c, 0x2c, 0x3a];
const OPENING: ReadonlySet<number> = new Set([0x7b, 0x5b]);
const CLOSING: ReadonlySet<number> = new Set([0x7d, 0x5d]);

/**
 * Reads an EventList chunk by chunk and keeps at most `maxBytes`, dropping the largest request and response objects
 * first. It does not validate the JSON.
 */
export function createListSlimmer(maxBytes: number): ListSlimmer {
  const pieces: Piece[] = [];
  let kept = 0;
  const begin = (event?: number): Piece => {
    const piece: Piece = { parts: [], bytes: 0, event, isDropped: false };
    pieces.push(piece);
    return piece;
  };
  let current = begin();
  const keep = (part: Buffer) => {
    if (current.isDropped || part.length === 0) return;
    current.parts.push(part);
    current.bytes += part.length;
    kept += part.length;
    if (kept > maxBytes) kept -= dropLargest(pieces, kept - maxBytes * TARGET_FILL);
    if (kept > maxBytes)
      throw new ColonnadeError(
        'too_large',
        `the list is larger than ${maxBytes} bytes even without its bodies`,
      );
  };
  const scan = createScanner();
  return {
    write(part) {
      let from = 0;
      scan(part, (at, event) => {
        keep(part.subarray(from, at));
        from = at;
        current = begin(event);
      });
      keep(part.subarray(from));
    },
    end() {
      const slimmed = pieces.flatMap(({ isDropped, event }) =>
        isDropped && event !== undefined ? [event] : [],
      );
      return { text: Buffer.concat(pieces.flatMap(({ parts }) => parts)), slimmed: new Set(slimmed) };
    },
  };
}

/** @returns how many bytes were freed */
function dropLargest(pieces: readonly Piece[], wanted: number): number {
  const bodies = pieces.filter(({ event, isDropped }) => event !== undefined && !isDropped);
  let given = 0;
  for (const body of bodies.sort((a, b) => b.bytes - a.bytes)) {
    if (given >= wanted) break;
    given += body.bytes - DROPPED.length;
    Object.assign(body, { parts: [DROPPED], bytes: DROPPED.length, isDropped: true });
  }
  return given;
}

/**
 * Finds where bodies begin and end in chunked JSON.
 * @returns a function that calls `onEdge` with the offset of each boundary and, at the start of a body, the event's
 * index
 */
function createScanner() {
  let [depth, event] = [0, 0];
  let [inString, isEscaped, inBody] = [false, false, false];
  /** The last string read in the list object or an event. It is a key if a colon follows. */
  let text = '';
  let listKey = '';
  return (part: Buffer, onEdge: (at: number, event?: number) => void) => {
    const endBody = (at: number) => {
      if (inBody && depth === EVENT_DEPTH) onEdge(at);
      if (depth === EVENT_DEPTH) inBody = false;
    };
    for (let at = 0; at < part.length; at += 1) {
      const code = part[at] as number;
      if (inString) {
        if (isEscaped) isEscaped = false;
        else if (code === BACKSLASH) isEscaped = true;
        else if (code === QUOTE) inString = false;
        else if (depth <= EVENT_DEPTH && text.length <= LONGEST_KEY) text += String.fromCharCode(code);
      } else if (code === QUOTE) {
        inString = true;
        if (depth <= EVENT_DEPTH) text = '';
      } else if (OPENING.has(code)) depth += 1;
      else if (CLOSING.has(code)) {
        endBody(at);
        depth -= 1;
      } else if (code === COMMA) {
        endBody(at);
        if (depth === 2 && listKey === 'items') event += 1;
      } else if (code === COLON && depth === 1) listKey = text;
      else if (code === COLON && depth === EVENT_DEPTH && listKey === 'items' && BODIES.has(text)) {
        inBody = true;
        onEdge(at + 1, event);
      }
    }
  };
}
