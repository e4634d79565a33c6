import type { Command } from './command.ts';
import { COMMAND_SOURCES } from './commands.generated.ts';
import { withForce } from './force.ts';
import { withReason } from './reason.ts';
import { withReview } from './review.ts';
import { completion } from './terminal/completion.ts';

/**
 * The commands, sorted by their words. Help, completion, the reference and tests are made from this list.
 * @param firstWord if commands begin with it, only those are loaded: loading all takes longer than most requests
 */
export async function loadCommands(firstWord = ''): Promise<readonly Command[]> {
  const named = COMMAND_SOURCES.filter(([words]) => words.includes(firstWord));
  const sources = named.length > 0 ? named : COMMAND_SOURCES;
  const found = (await Promise.all(sources.map(([, load]) => load()))).flat();
  return [...found.map(withForce).map(withReview).map(withReason), completion].sort((a, b) =>
    compare(a.path, b.path),
  );
}

function compare(a: readonly string[], b: readonly string[]): number {
  // The commands for keys stand in the order in which one needs them.
  if (a[0] === 'key' && b[0] === 'key') return 0;
  return a.join(' ') < b.join(' ') ? -1 : 1;
}
