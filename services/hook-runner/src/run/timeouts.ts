/** Milliseconds per unit, for every accepted spelling. */
const UNITS: ReadonlyMap<string, number> = new Map(
  (
    [
      // The documented names, plus the short forms that Rudder's parser accepts.
      [0.001, ['micro', 'micros', 'microsecond', 'microseconds', 'µs', 'μs']],
      [1, ['ms', 'milli', 'millis', 'millisecond', 'milliseconds']],
      [1000, ['s', 'sec', 'secs', 'second', 'seconds']],
      [60_000, ['m', 'min', 'mins', 'minute', 'minutes']],
      [3_600_000, ['h', 'hr', 'hrs', 'hour', 'hours']],
    ] as const
  ).flatMap(([ms, names]) => names.map((name): [string, number] => [name, ms])),
);

/** The longest delay that a Node.js timer supports. A longer one would fire immediately. */
const MAX_MS = 2 ** 31 - 1;

/**
 * Parses a duration from a hook's header: an integer and a unit, with optional spaces between them. Units are
 * case-sensitive, as in Rudder.
 * @returns milliseconds, or undefined if the duration is invalid, zero or more than 24 days
 */
export function parseDuration(text: string): number | undefined {
  const [, length, unit] = /^\s*(\d{1,15})\s*([a-zµμ]+)\s*$/u.exec(text) ?? [];
  const unitMs = UNITS.get(unit ?? '');
  if (length === undefined || unitMs === undefined) return undefined;
  const ms = Number(length) * unitMs;
  return ms > 0 && ms <= MAX_MS ? ms : undefined;
}

/** How long a hook can run before a warning is logged, and before it is killed. */
export type HookTimeouts = { warnMs: number; killMs: number };

/** The timeouts set in a hook's header. An invalid directive is ignored and reported in `faults`. */
export type DeclaredTimeouts = Partial<HookTimeouts> & { faults: readonly string[] };

const LINE_END = /\r\n|\n|\r/u;
/** Directives must appear in the first 1000 characters. */
const HEAD_CHARACTERS = 1000;
/** A UTF-8 character takes at most four bytes. The extra byte shows whether the file continues. */
export const HOOK_HEADER_BYTES = HEAD_CHARACTERS * 4 + 1;

/**
 * Reads `HOOK_WARN_TIMEOUT` and `HOOK_KILL_TIMEOUT` from up to HEAD_BYTES bytes at the start of a hook. Only the end of
 * a line is matched, so any comment syntax can precede a directive, and CRLF line endings work. The first valid line
 * wins. A line that extends past the limit is ignored.
 */
export function readDeclaredTimeouts(head: Uint8Array): DeclaredTimeouts {
  const { lines } = splitHookHeaderLines(head);
  const problems: string[] = [];
  const warnMs = findDirective('HOOK_WARN_TIMEOUT', lines, problems);
  const killMs = findDirective('HOOK_KILL_TIMEOUT', lines, problems);
  return {
    ...(warnMs === undefined ? {} : { warnMs }),
    ...(killMs === undefined ? {} : { killMs }),
    faults: problems,
  };
}

/** Splits the start of a hook into the whole lines that can hold directives, and those that end past the limit. */
export function splitHookHeaderLines(head: Uint8Array): { lines: string[]; laterLines: string[] } {
  const text = new TextDecoder().decode(head);
  const characters = [...text].slice(0, HEAD_CHARACTERS).join('');
  const lines = characters.split(LINE_END);
  if (characters.length < text.length && !/^[\r\n]/u.test(text.slice(characters.length))) lines.pop();
  return { lines, laterLines: text.split(LINE_END).slice(lines.length) };
}

function findDirective(name: string, lines: readonly string[], problems: string[]): number | undefined {
  const directive = new RegExp(`${name}\\s*=\\s*(.*)$`, 'u');
  for (const line of lines) {
    const declared = directive.exec(line)?.[1];
    if (declared === undefined) continue;
    const ms = parseDuration(declared);
    if (ms !== undefined) return ms;
    problems.push(`${name} must be a whole number and a unit, such as 30 s`);
  }
  return undefined;
}
