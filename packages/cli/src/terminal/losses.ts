import type { OptionSpec } from '../command.ts';
import { usageErrorWithoutHelp } from '../errors.ts';
import type { Session } from '../session.ts';
import { canAsk, confirm } from './prompt.ts';

/** A change that the command's name doesn't suggest. */
export type SideEffect = { text: string; isLoss: boolean };

export const ACCEPT_LOSS_OPTION = {
  yes: { short: 'y', help: 'do not ask before something is lost; required for that without a terminal' },
} satisfies Record<string, OptionSpec>;

/**
 * Reports a side effect, and requires confirmation if something would be lost. A script needs none for a proposal,
 * which changes nothing yet.
 * @throws ColonnadeError `misconfigured` if the user declines, or can't be asked
 */
export async function confirmLoss(
  { out, review }: Pick<Session, 'out' | 'review'>,
  effect: SideEffect | undefined,
  yes: boolean,
): Promise<void> {
  if (effect === undefined) return;
  const { text, isLoss } = effect;
  const needsConfirmation = isLoss && !yes;
  if (canAsk()) return needsConfirmation ? await confirm(text, false) : out.note(text);
  if (needsConfirmation && review !== 'propose' && review !== 'git')
    throw usageErrorWithoutHelp(
      `nothing was changed, because you must confirm that ${text}. Without a terminal, add --yes`,
    );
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
