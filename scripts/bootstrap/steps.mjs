// Progress output for the bootstrap: one line when a step starts, one when it finishes, and the reason if it fails.
import process from 'node:process';

/** A failed step, with the details that the user needs to fix it. */
export class StepError extends Error {
  /**
   * @param {string} message
   * @param {{ where?: string, detail?: string, fix?: string }} [details]
   */
  constructor(message, details = {}) {
    super(message);
    this.more = details;
  }

  /** @returns {string} what failed and where, the tool's last output, and the suggested fix */
  report() {
    const { where, detail, fix } = this.more;
    return [
      `colonnade: ${this.message}`,
      where && `  where: ${where}`,
      detail?.trim().replace(/^/gm, '  | '),
      fix && `  to do: ${fix}`,
    ]
      .filter(Boolean)
      .join('\n');
  }
}

/** @param {string} text */
export function printProgress(text) {
  process.stderr.write(`colonnade: ${text}\n`);
}

/**
 * Runs one step and reports how long it took. A slow step prints its progress every ten seconds.
 * @template T
 * @param {string} text
 * @param {() => Promise<T>} work
 * @returns {Promise<T>}
 */
export async function runStep(text, work) {
  const start = Date.now();
  const formatElapsed = () => ((Date.now() - start) / 1000).toFixed(1);
  printProgress(`${text} ...`);
  const progressTimer = setInterval(() => printProgress(`${text} ... ${formatElapsed()} s`), 10_000);
  try {
    const result = await work();
    printProgress(`${text}: done in ${formatElapsed()} s`);
    return result;
  } finally {
    clearInterval(progressTimer);
  }
}
