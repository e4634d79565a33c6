import { fstatSync, writeSync } from 'node:fs';
import { attachProgressDisplay } from '@colonnade/service-kit/progress';
import { escapeLine, toAsciiIfPosixLocale } from './escape.ts';
import { type Canvas, ERASE_LINE, FLAG, startPainter, withLock } from './progress-painter.ts';
import { clipToWidth } from './table.ts';

const STDOUT_FD = 1;
const STDERR_FD = 2;
/** A command that ends sooner, and describes no work, never pays for the thread. */
const PAINTER_DELAY_MS = 400;
const DEFAULT_TEXT = 'Working';
const MAX_TEXT_BYTES = 1024;
/** Room for the elapsed time, and for the cursor. */
const RESERVED_COLUMNS = 11;
const NEWLINE = 0x0a;

/**
 * Until it is disposed, shows a line on standard error whenever the terminal has been silent for a second. The line is
 * erased before anything else is written.
 */
export function showProgressLine(env: NodeJS.ProcessEnv): Disposable | undefined {
  if (!hasTerminalToItself(env)) return undefined;
  const canvas: Canvas = {
    flags: new Int32Array(new SharedArrayBuffer(Object.keys(FLAG).length * Int32Array.BYTES_PER_ELEMENT)),
    times: new Float64Array(new SharedArrayBuffer(2 * Float64Array.BYTES_PER_ELEMENT)),
    text: new Uint8Array(new SharedArrayBuffer(MAX_TEXT_BYTES)),
  };
  const { flags, times } = canvas;
  const cleanup = new DisposableStack();
  // This is disposed last, because a thread that ends while it holds the lock never releases it.
  const painter = cleanup.use(new DisposableStack());
  let hasPainter = false;
  const ensurePainter = () => {
    if (!hasPainter) painter.use(startPainter(canvas));
    hasPainter = true;
  };
  const eraseAnd = (change: () => void) =>
    withLock(flags, FLAG.lock, () => {
      if (flags[FLAG.isDrawn]) eraseLine();
      flags[FLAG.isDrawn] = 0;
      change();
    });
  const setPaused = (isPaused: boolean) =>
    eraseAnd(() => {
      flags[FLAG.isPaused] = Number(isPaused);
      // Time that a person took to answer is not time spent working.
      if (!isPaused) times.fill(process.uptime());
    });
  const storeText = (text: string) => {
    const bytes = Buffer.from(fitToTerminal(text)).subarray(0, MAX_TEXT_BYTES);
    withLock(flags, FLAG.lock, () => {
      canvas.text.set(bytes);
      flags[FLAG.textBytes] = bytes.length;
    });
  };
  const setText = (text: string | undefined) => {
    storeText(text ?? DEFAULT_TEXT);
    // The timer can't fire while the caller computes.
    ensurePainter();
  };
  const stop = () => setPaused(true);

  storeText(DEFAULT_TEXT);
  cleanup.use(setTimeout(ensurePainter, PAINTER_DELAY_MS).unref());
  cleanup.use(attachProgressDisplay({ setText, setPaused }));
  for (const stream of [process.stdout, process.stderr].filter(({ isTTY }) => isTTY))
    cleanup.use(
      watchWrites(stream, {
        // Until the write returns, the line counts as unfinished, which keeps the painter away.
        before: () =>
          eraseAnd(() => {
            flags[FLAG.isInsideLine] = 1;
          }),
        after: (endsLine) =>
          eraseAnd(() => {
            flags[FLAG.isInsideLine] = Number(!endsLine);
            times[1] = process.uptime();
          }),
      }),
    );
  process.on('exit', stop);
  cleanup.defer(() => process.off('exit', stop));
  cleanup.defer(stop);
  return cleanup;
}

/** The reader of a pipe, such as a pager, may be using the same terminal. */
function hasTerminalToItself(env: NodeJS.ProcessEnv): boolean {
  if (!process.stderr.isTTY || env.TERM === 'dumb' || !fstatSync(STDERR_FD).isCharacterDevice()) return false;
  const stdout = fstatSync(STDOUT_FD);
  return stdout.isCharacterDevice() || stdout.isFile();
}

function eraseLine(): void {
  try {
    writeSync(STDERR_FD, ERASE_LINE);
  } catch {
    // The terminal has been closed.
  }
}

function fitToTerminal(text: string): string {
  const localize = (line: string) => toAsciiIfPosixLocale(process.stderr, line);
  const width = (process.stderr.columns || 80) - RESERVED_COLUMNS;
  return localize(clipToWidth(localize(escapeLine(text)), width));
}

/** Wraps the stream itself, because libraries and Node.js's warnings write to it too. A terminal's writes block. */
function watchWrites(
  stream: NodeJS.WriteStream,
  watcher: { before(): void; after(endsLine: boolean): void },
): Disposable {
  const { write } = stream;
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    if (chunk.length === 0) return Reflect.apply(write, stream, [chunk, ...rest]);
    watcher.before();
    const hasRoom = Reflect.apply(write, stream, [chunk, ...rest]);
    watcher.after(typeof chunk === 'string' ? chunk.endsWith('\n') : chunk.at(-1) === NEWLINE);
    return hasRoom;
  };
  return {
    [Symbol.dispose]() {
      stream.write = write;
    },
  };
}
