import type { Command } from './command.ts';
import { COMMAND_SOURCES } from './commands.generated.ts';
import { withForceOption } from './force.ts';
import { withReasonOption } from './reason.ts';
import { withReviewOptions } from './review.ts';
import { completionCommand } from './terminal/completion.ts';

/**
 * Loads the commands, sorted by name. The help, completion, reference and tests are derived from this list.
 * @param firstWord if any commands start with this word, only those are loaded, because loading them all takes longer
 * than most requests
 */
export async function loadCommands(firstWord = ''): Promise<readonly Command[]> {
  const matchingSources = COMMAND_SOURCES.filter(([firstWords]) => firstWords.includes(firstWord));
  const sources = matchingSources.length > 0 ? matchingSources : COMMAND_SOURCES;
  const commands = (await Promise.all(sources.map(([, load]) => load()))).flat();
  return [
    ...commands.map(withForceOption).map(withReviewOptions).map(withReasonOption),
    completionCommand,
  ].sort((a, b) => comparePaths(a.path, b.path));
}

function comparePaths(a: readonly string[], b: readonly string[]): number {
  // Keep the `key` commands in the order in which they are typically used.
  if (a[0] === 'key' && b[0] === 'key') return 0;
  return a.join(' ') < b.join(' ') ? -1 : 1;
}
