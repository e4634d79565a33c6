// The console loads this at its start, so it imports only types.
import type { SaltAnswer } from './salt-answer.ts';

/** Formats the answer as one line, which `health`, the console and every notification begin with. */
export function describeSaltAnswer({ gets_pillars: answer, cause, action }: SaltAnswer): string {
  return [`Salt gets pillars: ${answer}.`, cause && `${cause}.`, action].filter(Boolean).join(' ');
}
