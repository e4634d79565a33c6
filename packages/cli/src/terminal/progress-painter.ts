// The thread that draws the progress line, so that the line keeps moving while the main thread computes.

/** The indexes in `Canvas.flags`. Only the thread that holds `lock` may touch the canvas or write to the terminal. */
export const FLAG = { lock: 0, isDrawn: 1, isPaused: 2, isInsideLine: 3, textBytes: 4, sleep: 5 } as const;

/** Returns to the first column and clears the line. */
export const ERASE_LINE = '\r\u001b[K';

/** The memory that both threads share. */
export type Canvas = {
  flags: Int32Array;
  /** The values of `process.uptime()` when the work began, and when the terminal last showed something. */
  times: Float64Array;
  /** UTF-8, already escaped and clipped. */
  text: Uint8Array;
};

export function withLock(flags: Int32Array, lockIndex: number, action: () => void): void {
  while (Atomics.compareExchange(flags, lockIndex, 0, 1) !== 0) Atomics.wait(flags, lockIndex, 1);
  try {
    action();
  } finally {
    Atomics.store(flags, lockIndex, 0);
    Atomics.notify(flags, lockIndex);
  }
}

/** If the thread can't start or fails, the command continues without the line. */
export function startPainter(canvas: Canvas): Disposable {
  const { Worker } = process.getBuiltinModule('node:worker_threads');
  const source = `(${paint})(require('node:worker_threads').workerData, ${withLock})`;
  const stop = new DisposableStack();
  try {
    const workerData = { canvas, flag: FLAG, erase: ERASE_LINE };
    const worker = new Worker(source, { eval: true, workerData, execArgv: [], env: {} });
    worker.on('error', () => {}).unref();
    stop.defer(() => void worker.terminate());
  } catch {
    // The user's limit on threads may be exhausted.
  }
  return stop;
}

/** Runs from its source text, so it can use nothing else in this file. */
function paint(
  { canvas, flag, erase }: { canvas: Canvas; flag: typeof FLAG; erase: string },
  lock: typeof withLock,
): void {
  const TICK_MS = 200;
  const SILENCE_S = 1;
  const { readFileSync, writeSync } = process.getBuiltinModule('node:fs');
  const { flags, times, text } = canvas;
  let lastLine = '';
  // A background job would erase what the user is typing. Only Linux tells us which group has the terminal.
  const isInBackground = () => {
    try {
      const stat = readFileSync('/proc/self/stat', 'latin1');
      const [, , group, , , foregroundGroup] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return foregroundGroup !== '-1' && foregroundGroup !== group;
    } catch {
      return false;
    }
  };
  const draw = () => {
    const [startS = 0, lastOutputS = 0] = times;
    const nowS = process.uptime();
    if (flags[flag.isPaused] || flags[flag.isInsideLine] || nowS - lastOutputS < SILENCE_S) return;
    const line = `${Buffer.from(text.subarray(0, flags[flag.textBytes]))} (${Math.floor(nowS - startS)} s)`;
    if ((flags[flag.isDrawn] && line === lastLine) || isInBackground()) return;
    flags[flag.isDrawn] = 1;
    lastLine = line;
    writeSync(2, erase + line);
  };
  for (;;) {
    lock(flags, flag.lock, draw);
    Atomics.wait(flags, flag.sleep, 0, TICK_MS);
  }
}
