/**
 * The worker records its running pattern here, for the main thread to read after a timeout. The layout is a length
 * followed by UTF-8 text.
 */
export type RunningPatternBuffer = SharedArrayBuffer;

const MAX_BYTES = 200;
const HEAD_BYTES = 4;

export function createRunningPatternBuffer(): RunningPatternBuffer {
  return new SharedArrayBuffer(HEAD_BYTES + MAX_BYTES);
}

/** Returns the pattern that is currently running, if any. */
export function readRunningPattern(buffer: RunningPatternBuffer): string | undefined {
  const length = Atomics.load(new Int32Array(buffer, 0, 1), 0);
  if (length === 0) return undefined;
  const text = new TextDecoder().decode(new Uint8Array(buffer, HEAD_BYTES, length).slice());
  return text.replace(/\uFFFD+$/u, '');
}

type Engine = (pattern: string, flags: string) => RegExp;

/**
 * Returns a regex engine that records each pattern as it runs, so that a timeout error can name it. JavaScript regular
 * expressions backtrack, and cannot be inspected or interrupted while running.
 */
export function createTrackedRegexEngine(buffer: RunningPatternBuffer): Engine & { code: string } {
  const head = new Int32Array(buffer, 0, 1);
  const body = new Uint8Array(buffer, HEAD_BYTES);
  const engine: Engine = (pattern, flags) => {
    const regExp = new RegExp(pattern, flags);
    const text = new TextEncoder().encode(pattern || '(empty)').subarray(0, MAX_BYTES);
    const test = regExp.test.bind(regExp);
    regExp.test = (subject) => {
      body.set(text);
      Atomics.store(head, 0, text.length);
      const isMatch = test(subject);
      Atomics.store(head, 0, 0);
      return isMatch;
    };
    return regExp;
  };
  return Object.assign(engine, { code: 'watched' });
}
