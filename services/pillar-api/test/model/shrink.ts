import type { PlayedStep, Violation } from './play.ts';

/**
 * Removes steps for as long as the same invariant still fails, or until the time is up. fast-check can't do this,
 * because each step was chosen from the estate that the earlier ones left.
 */
export async function shrink(
  violation: Violation,
  replay: (steps: PlayedStep[]) => Promise<Violation | undefined>,
  limitMs: number,
): Promise<Violation> {
  const deadline = Date.now() + limitMs;
  let smallest = violation;
  async function tryKeeping(keep: (step: PlayedStep, index: number) => boolean): Promise<boolean> {
    const steps = smallest.steps.filter((step, index) => step === smallest.steps.at(-1) || keep(step, index));
    if (steps.length === smallest.steps.length || Date.now() > deadline) return false;
    const result = await replay(steps);
    if (result?.invariant !== violation.invariant) return false;
    smallest = result;
    return true;
  }
  // Short replays are cheap, and many faults need only the last few steps, or those about the same records.
  const lastWords = listWords(violation.steps.at(-1));
  for (const count of [1, 4, 16])
    if (await tryKeeping((_, index) => index >= smallest.steps.length - count)) break;
  await tryKeeping((step) => step.isAccepted && !listWords(step).isDisjointFrom(lastWords));
  await tryKeeping(({ isAccepted }) => isAccepted);
  for (let size = smallest.steps.length; size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
    for (let start = 0; start < smallest.steps.length - 1;)
      if (!(await tryKeeping((_, index) => index < start || index >= start + size))) start += size;
  return smallest;
}

/** Returns the names of the records that a step mentions. */
function listWords(step: PlayedStep | undefined): Set<string> {
  const texts = Object.values(step?.args ?? {}).filter((value) => typeof value === 'string');
  return new Set(texts.flatMap((text) => text.replace(/^(?:collection|minion) /u, '').split(' ')));
}
