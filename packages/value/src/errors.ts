/**
 * The reason that input was rejected. `not_a_value` applies only to in-memory values; the other codes also apply to
 * text.
 */
export type ValueErrorCode =
  | 'syntax'
  | 'duplicate_key'
  | 'too_deep'
  | 'too_large'
  | 'invalid_utf8'
  | 'lone_surrogate'
  | 'number_range'
  | 'not_a_value';

export interface TextPosition {
  /** The offset in UTF-16 units, which is an index into the JavaScript string. */
  readonly offset: number;
  /** Starts at 1. Lines end with LF, CR or CRLF. */
  readonly line: number;
  /** Starts at 1 and counts code points. */
  readonly column: number;
}

/**
 * Thrown for text that cannot be parsed or a value that cannot be written. Neither the message nor the fields include
 * any content, since it may be secret. There is no position if the input wasn't text or was rejected before parsing.
 */
export class ValueError extends Error {
  override readonly name = 'ValueError';
  readonly code: ValueErrorCode;
  readonly offset: number | undefined;
  readonly line: number | undefined;
  readonly column: number | undefined;

  constructor(code: ValueErrorCode, reason: string, position?: TextPosition) {
    super(position ? `${reason} (line ${position.line}, column ${position.column})` : reason);
    this.code = code;
    this.offset = position?.offset;
    this.line = position?.line;
    this.column = position?.column;
  }
}

/** Builds the error for an offset in the text. The line and column are computed only here, off the fast path. */
export function createValueErrorAt(
  code: ValueErrorCode,
  reason: string,
  text: string,
  offset: number,
): ValueError {
  const before = text.slice(0, offset).split(/\r\n|\r|\n/);
  const column = [...(before.at(-1) ?? '')].length + 1;
  return new ValueError(code, reason, { offset, line: before.length, column });
}
