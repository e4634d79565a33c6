// Decides when a change in whether Salt gets pillars needs a message of its own. Usually one about a problem carries it.
import type { SaltAnswer } from '@colonnade/contracts';

/** Both exceed the checks that a problem needs, so that the problem's message comes first. */
const CHECKS_TO_REPORT_FAILURE = 5;
const CHECKS_TO_REPORT_RECOVERY = 10;

/** What the messages have said about Salt, and how many checks in a row have contradicted it. */
export type TrackedSalt = { isFailing: boolean; contraryChecks: number };

const isFailing = ({ gets_pillars: answer }: SaltAnswer, before: TrackedSalt | undefined): boolean =>
  answer === 'unknown' ? before?.isFailing === true : answer !== 'yes';

export function trackSalt(before: TrackedSalt | undefined, answer: SaltAnswer): TrackedSalt {
  const { isFailing: wasFailing = false, contraryChecks = 0 } = before ?? {};
  const isContrary = isFailing(answer, before) !== wasFailing;
  return { isFailing: wasFailing, contraryChecks: isContrary ? contraryChecks + 1 : 0 };
}

export const isSaltNews = ({ isFailing, contraryChecks }: TrackedSalt): boolean =>
  contraryChecks >= (isFailing ? CHECKS_TO_REPORT_RECOVERY : CHECKS_TO_REPORT_FAILURE);

export const recordSaltDelivered = (before: TrackedSalt, answer: SaltAnswer): TrackedSalt => ({
  isFailing: isFailing(answer, before),
  contraryChecks: 0,
});
