import type { OptionSpec } from '../command.ts';
import type { Output } from './output.ts';
import { canAsk, confirm } from './prompt.ts';

/** What a command changes beside what its name says. */
export type SideEffect = { text: string; isLoss: boolean };

export const LOSS_OPTION = {
  yes: { short: 'y', help: 'do not ask or warn before something is removed' },
} satisfies Record<string, OptionSpec>;

/**
 * Tells a person about a side effect, and asks before a loss. A script is only warned: these commands have always run without --yes.
 * @throws ColonnadeError `misconfigured` when the person says no
 */
export async function confirmLoss(out: Output, effect: SideEffect | undefined, yes: boolean): Promise<void> {
  if (effect === undefined) return;
  const { text, isLoss } = effect;
  if (isLoss && !yes && canAsk()) return await confirm(text, false);
  if (isLoss && !yes) out.note(`warning: ${text}`);
  else if (canAsk()) out.note(text);
}

/**
 * How a list changes that a command replaces whole. Undefined: it stays as it is.
 * @param owner whose list it is
 * @param list how people call it
 * @param gone what the list loses; default: what is missing in it afterwards
 */
export function listChange(
  [owner, list]: readonly [owner: string, list: string],
  before: readonly string[],
  after: readonly string[],
  gone: readonly string[] = before.filter((one) => !after.includes(one)),
): SideEffect | undefined {
  if (gone.length === 0 && before.join('\n') === after.join('\n')) return undefined;
  if (before.length === 0) return { text: `${owner} gets ${list}: ${after.join(', ')}`, isLoss: false };
  const change = `${list}: ${before.join(', ')} -> ${after.join(', ') || 'none'}`;
  if (gone.length === 0) return { text: `${owner} has other ${change}`, isLoss: false };
  return { text: `${owner} loses ${gone.join(', ')} (${change})`, isLoss: true };
}
