import type { Command } from './command.ts';
import { FOUND_COMMANDS } from './commands.generated.ts';
import { withForce } from './force.ts';
import { withReason } from './reason.ts';
import { withReview } from './review.ts';
import { completion } from './terminal/completion.ts';

/** Every command there is, by its words; help, completion, the reference and tests are made from this list. */
export const COMMANDS: readonly Command[] = [
  ...FOUND_COMMANDS.map(withForce).map(withReview).map(withReason),
  completion,
].sort((a, b) => compare(a.path, b.path));

function compare(a: readonly string[], b: readonly string[]): number {
  // The commands for keys stand in the order in which one needs them.
  if (a[0] === 'key' && b[0] === 'key') return 0;
  return a.join(' ') < b.join(' ') ? -1 : 1;
}
