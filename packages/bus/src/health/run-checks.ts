import {
  type Evidence,
  type Finding,
  type HealthCheckName,
  type PartName,
  toColonnadeError,
  unknownState,
} from '@colonnade/contracts';

/** A finding gets its check's name and part, unless it has its own. */
type Found = readonly (Partial<Finding> & { about: string })[] | undefined;
/** `HEALTH_CHECKS` describes a check that can find problems. For one that only warns, the manual quotes `warnsWhen`. */
type Described = { name: HealthCheckName; warnsWhen?: never } | { name: string; warnsWhen: string };

export type Check<Seen> = Described & {
  part?: PartName;
  /** The check is skipped while any of this is missing. */
  needs?: readonly Evidence[];
  run(seen: Seen): Found | Promise<Found>;
};

/** Runs all checks at once, and returns their findings in order. One that throws becomes a finding itself. */
export async function runChecks<Seen extends { missing: readonly Evidence[] }>(
  checks: readonly Check<Seen>[],
  seen: Seen,
  log?: (thrown: unknown) => void,
): Promise<Finding<string>[]> {
  const found = checks.map(async ({ name, part, needs, warnsWhen, run }) => {
    if (needs?.some((one) => seen.missing.includes(one))) return [];
    try {
      return ((await run(seen)) ?? []).map((one) => ({ check: name, part, ...one }));
    } catch (thrown) {
      log?.(thrown);
      const detail = `The check "${name}" failed: ${toColonnadeError(thrown).message}.`;
      if (warnsWhen) return [{ check: name, about: 'unknown', warning: detail }];
      return [unknownState(`the evidence for ${name}`, detail)];
    }
  });
  return (await Promise.all(found)).flat();
}
