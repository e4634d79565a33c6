// What a command is doing, and whether the terminal is free to say so. Nothing is shown unless the program attaches a
// display, as the CLI does on a terminal.

export type Progress = Disposable & {
  /** Cheap enough to call for every item. The text is escaped and clipped to one line. */
  update(text: string): void;
};

export type ProgressDisplay = {
  /** Receives undefined when nobody describes the work any longer. */
  setText(text: string | undefined): void;
  /** Nothing is on the screen when a call with `true` returns. */
  setPaused(isPaused: boolean): void;
};

let display: ProgressDisplay | undefined;
/** The latest text of each piece of work, from the outermost to the innermost. */
const texts = new Map<Progress, string>();
let pauseCount = 0;

export function attachProgressDisplay(attached: ProgressDisplay): Disposable {
  display = attached;
  return {
    [Symbol.dispose]() {
      display = undefined;
    },
  };
}

/** Describes a piece of work until it is disposed. The enclosing work's text then returns. */
export function createProgress(): Progress {
  const progress: Progress = {
    update(text) {
      if (display === undefined) return;
      texts.set(progress, text);
      display.setText(text);
    },
    [Symbol.dispose]() {
      if (texts.delete(progress)) display?.setText([...texts.values()].at(-1));
    },
  };
  return progress;
}

/** Yields the items, and reports how many have been taken, as in `Read 3 of 9 files`. */
export function* countProgress<T>(verb: string, items: readonly T[], noun: string): Generator<T> {
  using progress = createProgress();
  for (const [index, item] of items.entries()) {
    progress.update(`${verb} ${index} of ${items.length} ${noun}`);
    yield item;
  }
}

/** Leaves the terminal to a person or another program until it is disposed. */
export function pauseProgress(): Disposable {
  if (pauseCount++ === 0) display?.setPaused(true);
  const pause = new DisposableStack();
  pause.defer(() => {
    if (--pauseCount === 0) display?.setPaused(false);
  });
  return pause;
}
