import type { Narrator } from './narrator.ts';

export type TourStep<Context> = { title: string; run(context: Context): Promise<void> };

export type StepOutcome = {
  title: string;
  result: 'shown' | 'skipped' | 'FAILED' | 'not run';
  reason?: string;
};

/** Skips a step instead of failing the tour. The message says what to install. */
export class MissingProgram extends Error {}

/** Runs the steps in order until one fails or `signal` is aborted. */
export async function runSteps<Context extends { narrator: Narrator }>(
  steps: readonly TourStep<Context>[],
  context: Context,
  signal: AbortSignal,
): Promise<StepOutcome[]> {
  const outcomes: StepOutcome[] = [];
  for (const [index, step] of steps.entries()) {
    const title = `${index + 1}. ${step.title}`;
    if (signal.aborted || hasFailed(outcomes)) {
      outcomes.push({ title, result: 'not run' });
      continue;
    }
    context.narrator.heading(title);
    try {
      await step.run(context);
      outcomes.push({ title, result: 'shown' });
    } catch (error) {
      const reason = getErrorMessage(error);
      if (signal.aborted) outcomes.push({ title, result: 'not run', reason: 'interrupted' });
      else if (error instanceof MissingProgram) {
        context.narrator.say(`Skipped: ${reason}`);
        outcomes.push({ title, result: 'skipped', reason });
      } else outcomes.push({ title, result: 'FAILED', reason });
    }
  }
  return outcomes;
}

export function hasFailed(outcomes: readonly StepOutcome[]): boolean {
  return outcomes.some(({ result }) => result === 'FAILED');
}

export function formatSummary(outcomes: readonly StepOutcome[]): string {
  return outcomes
    .map(
      ({ title, result, reason }) =>
        `${result.padEnd(9)}${title}${reason ? `\n${' '.repeat(12)}${reason}` : ''}`,
    )
    .join('\n');
}

export function getErrorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
