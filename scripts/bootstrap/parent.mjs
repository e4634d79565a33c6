// Lets a process exit when its parent does, because npm and the intermediate shell don't forward every signal.
import process from 'node:process';

/** Captured at startup, because the parent may exit while we are still installing. */
const parent = process.ppid;

/**
 * Calls `callback` once, within a second after the parent process exits.
 * @param {() => void} callback
 */
export function onParentExit(callback) {
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    callback();
  }, 1_000);
  timer.unref();
}
