// Refuses the plain values in a file that take the place of a secret, or that look like one.
import { findLikelySecrets, type ReadableScalar, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { mapMarkers } from '@colonnade/value/outline';
import type { Estate } from '../estate/estate.ts';
import { describeLikelySecrets, findNewLikelySecrets } from '../pipeline/checks/likely-secrets.ts';
import { findNewPlainOverSecret } from '../pipeline/checks/secrecy.ts';
import { getScalarKey, toReadableOutline } from '../secrets/readable.ts';
import { type ComparisonContext, FieldError } from './comparison.ts';
import type { PillarPlanRequest } from './secret-origins.ts';

const GIT_HISTORY_ADVICE = "If you have committed it, it stays in git's history, so use a new value";

/** The file may be right, and the pillar may have been changed or sealed by hand. */
export class RefusedPlainValue extends FieldError {}

/** The check throws RefusedPlainValue, so that the plan has no row that would show the value. */
export function createPlainValueCheck({ estate, head }: ComparisonContext, store: Estate['store']) {
  // A value that is stored in one scope may be moved or copied to another.
  const storedKeysByName = new Map<string, Set<string>>();
  let pillarsByName: Map<string, PillarRecord[]> | undefined;
  const isStoredAnywhere = (name: string, scalar: ReadableScalar) => {
    pillarsByName ??= Map.groupBy(
      Array.from(estate.pillars.values(), ({ pillar }) => pillar),
      (pillar) => pillar.name,
    );
    const storedKeys =
      storedKeysByName.get(name) ??
      new Set(
        pillarsByName
          .get(name)
          ?.flatMap((pillar) => findLikelySecrets([name], toReadableOutline(pillar)).map(getScalarKey)),
      );
    storedKeysByName.set(name, storedKeys);
    return storedKeys.has(getScalarKey(scalar));
  };
  return async ({ file: { name, form }, existing }: PillarPlanRequest): Promise<void> => {
    if (existing !== undefined) await assertKeepsSecrets(store, existing, form);
    if (head.not_secret === undefined) return;
    const suspects = findNewLikelySecrets(name, form, existing, head.not_secret).filter(
      (scalar) => !isStoredAnywhere(name, scalar),
    );
    const [first] = suspects;
    if (first === undefined) return;
    throw new RefusedPlainValue(
      first.exactSteps,
      `${describeLikelySecrets(name, suspects)}. ${GIT_HISTORY_ADVICE}. Write !generate, or store a secret with "colonnade pillar create --secret" or "colonnade pillar set --field FIELD --secret", and then pull. If it is not a secret, list its path under not_secret in estate.yaml`,
    );
  };
}

async function assertKeepsSecrets(store: Estate['store'], stored: PillarRecord, form: Value): Promise<void> {
  // `drop_generated` guards the generated values.
  const before = mapMarkers(readOutline(stored.value)?.value ?? null, ({ tag, marker }) =>
    tag === '!generate' ? null : marker,
  );
  const isSwitch = (value: Value) => value === null || value === '' || typeof value === 'boolean';
  const refused = await findNewPlainOverSecret(store, { pid: stored.pid, before, after: form }, isSwitch);
  if (refused === undefined) return;
  throw new RefusedPlainValue(
    refused.path,
    `it replaces a secret with a plain value. ${GIT_HISTORY_ADVICE}. Put its !secret marker back, and change the secret with "colonnade pillar replace --field". To make it plain, use "colonnade pillar unseal --field" and pull, or remove it in an earlier apply`,
  );
}
