// A test process sends the runner notes besides its test events. They are written synchronously to stderr, so they
// arrive even if the process then crashes or hangs.
import { existsSync, readFileSync, writeSync } from 'node:fs';

export type RunnerNote = {
  pid: number;
  /** The CPU time so far of the process and its reaped children. Available only on Linux. */
  processorMs: number | undefined;
  /** In a shared process, the number of files that have ended. */
  filesEnded?: number | undefined;
};

const PREFIX = 'note for the runner: ';
const NOTE_PATTERN = new RegExp(`${PREFIX}(.*)\\n`, 'gu');

export function writeRunnerNote(filesEnded?: number): void {
  const note: RunnerNote = { pid: process.pid, processorMs: readCpuMs(), filesEnded };
  try {
    writeSync(2, `${PREFIX}${JSON.stringify(note)}\n`);
  } catch {
    // A full or closed pipe must not fail the test file.
  }
}

/** Separates the notes in a piece of output from the rest. */
export function extractRunnerNotes(output: string): { notes: RunnerNote[]; text: string } {
  const notes = Array.from(output.matchAll(NOTE_PATTERN), ([, json = '']): RunnerNote => JSON.parse(json));
  return { notes, text: output.replace(NOTE_PATTERN, '') };
}

function readCpuMs(): number | undefined {
  if (!existsSync('/proc/self/stat')) return undefined;
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  // Linux counts in hundredths of a second.
  return 10 * fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
}
