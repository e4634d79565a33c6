import type { OptionSpec } from '../command.ts';
import type { Output } from './output.ts';
import { canAsk, confirm } from './prompt.ts';

/** A change that the command's name doesn't suggest. */
export type SideEffect = { text: string; isLoss: boolean };

export const ACCEPT_LOSS_OPTION = {
  yes: { short: 'y', help: 'do not ask or warn before something is removed' },
} satisfies Record<string, OptionSpec>;

/**
 * Reports a side effect, and asks for confirmation if something would be lost. Without a terminal it only warns,
 * because these commands have never required --yes.
 * @throws ColonnadeError `misconfigured` if the user declines
 */
export async function confirmLoss(out: Output, effect: SideEffect | undefined, yes: boolean): Promise<void> {
  if (effect === undefined) return;
  const { text, isLoss } = effect;
  if (isLoss && !yes && canAsk()) return await confirm(text, false);
  if (isLoss && !yes) out.note(`warning: ${text}`);
  else if (canAsk()) out.note(text);
}

/**
 * Describes the effect of replacing a whole list, or returns undefined if the list is unchanged.
 * @param owner the object that the list belongs to
 * @param list the list's display name
 * @param lostItems the items that are lost; by default, those missing from `after`
 */
export function describeListChange(
  [owner, list]: readonly [owner: string, list: string],
  before: readonly string[],
  after: readonly string[],
  lostItems: readonly string[] = before.filter((item) => !after.includes(item)),
): SideEffect | undefined {
  if (lostItems.length === 0 && before.join('\n') === after.join('\n')) return undefined;
  if (before.length === 0) return { text: `${owner} gets ${list}: ${after.join(', ')}`, isLoss: false };
  const change = `${list}: ${before.join(', ')} -> ${after.join(', ') || 'none'}`;
  if (lostItems.length === 0) return { text: `${owner} has new ${change}`, isLoss: false };
  return { text: `${owner} loses ${lostItems.join(', ')} (${change})`, isLoss: true };
}
