export type CompatibilityException = {
  /** The name of a step. */
  step: string;
  /** Each pattern must match a difference in that step. */
  differences: readonly RegExp[];
  /** Why the old result was wrong, or what users gain. That the change is intended is not enough. */
  wasWrongBecause: string;
  /** The most similar step in which the old result was right. It shows that the fix reaches no further than it must. */
  nearestCase: string;
};

/** Lists the differences that have no exception, and the exceptions that have no difference, reason or nearest case. */
export function checkDifferences(
  differences: readonly string[],
  exceptions: readonly CompatibilityException[],
  stepNames: readonly string[],
): string[] {
  const unexplained = new Set(differences);
  const problems: string[] = [];
  for (const { step, differences: patterns, wasWrongBecause, nearestCase } of exceptions) {
    if (!stepNames.includes(nearestCase))
      problems.push(`${step}: the nearest case "${nearestCase}" is not a step of this scenario`);
    if (differences.some((difference) => difference.startsWith(`${nearestCase} > `)))
      problems.push(`${step}: the nearest case "${nearestCase}" has changed too`);
    if (wasWrongBecause.trim() === '')
      problems.push(`${step}: the exception must say why the old result was wrong`);
    for (const pattern of patterns) {
      const matched = differences.filter(
        (difference) => difference.startsWith(`${step} > `) && pattern.test(difference),
      );
      if (matched.length === 0)
        problems.push(`${step}: the exception ${pattern} matches nothing, so remove it`);
      for (const difference of matched) unexplained.delete(difference);
    }
  }
  return [...unexplained, ...problems];
}
