// Decides when a change in whether Salt gets pillars needs a message of its own. Usually one about a problem carries it.
import type { SaltAnswer } from '@colonnade/contracts';

/** Both exceed the checks that a problem needs, so that the problem's message comes first. */
const CHECKS_TO_REPORT_FAILURE = 5;
const CHECKS_TO_REPORT_RECOVERY = 10;

/** From best to worst. */
const ANSWERS = ['yes', 'partly', 'no'] as const;

/** The worst that the messages have said about Salt since it last worked, and how many checks in a row differ. */
export type TrackedSalt = { told: (typeof ANSWERS)[number]; worseChecks: number; workingChecks: number };

const isWorse = (answer: SaltAnswer['gets_pillars'], told: TrackedSalt['told']): answer is 'partly' | 'no' =>
  answer !== 'unknown' && ANSWERS.indexOf(answer) > ANSWERS.indexOf(told);

export function trackSalt(
  before: TrackedSalt | undefined,
  { gets_pillars: answer }: SaltAnswer,
): TrackedSalt {
  const { told = 'yes', worseChecks = 0, workingChecks = 0 } = before ?? {};
  return {
    told,
    worseChecks: isWorse(answer, told) ? worseChecks + 1 : 0,
    workingChecks: answer === 'yes' && told !== 'yes' ? workingChecks + 1 : 0,
  };
}

export const isSaltNews = ({ worseChecks, workingChecks }: TrackedSalt): boolean =>
  worseChecks >= CHECKS_TO_REPORT_FAILURE || workingChecks >= CHECKS_TO_REPORT_RECOVERY;

export const recordSaltDelivered = (
  { told }: TrackedSalt,
  { gets_pillars: answer }: SaltAnswer,
): TrackedSalt => ({
  told: answer === 'yes' || isWorse(answer, told) ? answer : told,
  worseChecks: 0,
  workingChecks: 0,
});
