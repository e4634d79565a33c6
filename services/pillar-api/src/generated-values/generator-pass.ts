import type { Auditor } from '@colonnade/audit';
import { type CertificateAuthority, ColonnadeError, LIMITS, startCall } from '@colonnade/contracts';
import type { JobRoundContext } from '@colonnade/service-kit/jobs';
import type { KmsClient } from '../kms/kms.ts';
import type { FutureDatedValueSchedule } from './future-dated-values.ts';
import {
  type FailuresBySlot,
  type GenerateDeps,
  generateValuesWithAudit,
  isRaceError,
} from './generate-values.ts';
import {
  computeDueAtMs,
  describeRecipeSource,
  describeSlot,
  type GeneratedSlot,
  getMarkerTimeMs,
} from './slots.ts';

export type GeneratorPassDeps = GenerateDeps & { kms: Pick<KmsClient, 'listAuthorities'>; auditor: Auditor };

/** The values of one recipe that are due but could not be generated. */
export type OverdueValues = {
  count: number;
  /** The first such value and its error. */
  example: string;
  /** Whether a minion is missing its value or a certificate has expired. */
  isUrgent: boolean;
};

export type GeneratorPassResult = {
  hasRecipes: boolean;
  /** When the earliest of the remaining values is due, in epoch milliseconds. */
  nextMs: number;
  /** Keyed by the recipe's location. */
  overdue: Map<string, OverdueValues>;
  /** Whether something failed or was changed concurrently. */
  isUnfinished: boolean;
  /** Empty unless the estate has certificates. */
  authorities: readonly CertificateAuthority[];
  generatingMs: number;
};

/** Enough for a full batch of certificates on a busy host. */
const BATCH_BUDGET_MS = 60_000;
const LIST_BUDGET_MS = 5000;

/**
 * Generates the values of all slots that are due. A fresh value is not due again, so an interrupted pass can simply
 * start over.
 * @throws ColonnadeError `unavailable` if the store cannot be read | `conflict` if the lease is lost
 */
export async function runGeneratorPass(
  groups: AsyncIterable<GeneratedSlot[]>,
  deps: GeneratorPassDeps,
  round: JobRoundContext,
  getFutureDueMs: FutureDatedValueSchedule,
): Promise<GeneratorPassResult> {
  const pass: GeneratorPassResult = {
    hasRecipes: false,
    nextMs: Infinity,
    overdue: new Map(),
    isUnfinished: false,
    authorities: [],
    generatingMs: 0,
  };
  // Once an outage is detected, only count the overdue values instead of waiting for each batch to fail.
  let outage: ColonnadeError | undefined;
  const recordOutage = (error: unknown): undefined => {
    if (!(error instanceof ColonnadeError)) throw error;
    outage = error;
    pass.isUnfinished = true;
  };
  let listing: Promise<CertificateAuthority[] | undefined> | undefined;
  const fetchBundle = async ({ source: { recipe } }: GeneratedSlot) => {
    if (recipe.type !== 'certificate') return undefined;
    listing ??= deps.kms.listAuthorities(startCall(LIST_BUDGET_MS)).catch(recordOutage);
    pass.authorities = (await listing) ?? [];
    return pass.authorities.find(({ name }) => name === recipe.ca)?.bundle;
  };
  const generateBatch = async (slots: readonly GeneratedSlot[]): Promise<FailuresBySlot> => {
    round.signal.throwIfAborted();
    round.checkLease();
    const startedMs = performance.now();
    const failures = outage
      ? undefined
      : await generateValuesWithAudit(deps, slots, startCall(BATCH_BUDGET_MS)).catch(recordOutage);
    pass.generatingMs += performance.now() - startedMs;
    return failures ?? new Map(slots.map((slot) => [slot, outage as ColonnadeError]));
  };

  for await (const slots of groups) {
    round.signal.throwIfAborted();
    pass.hasRecipes = true;
    const due: GeneratedSlot[] = [];
    for (const slot of slots) {
      const atMs = Math.min(computeDueAtMs(slot, await fetchBundle(slot)), getFutureDueMs(slot));
      if (atMs <= Date.now()) due.push(slot);
      else pass.nextMs = Math.min(pass.nextMs, atMs);
    }
    while (due.length > 0)
      for (const [slot, error] of await generateBatch(due.splice(0, LIMITS.batchPillars)))
        recordFailure(pass, slot, error);
  }
  return pass;
}

function recordFailure(pass: GeneratorPassResult, slot: GeneratedSlot, error: ColonnadeError): void {
  pass.isUnfinished = true;
  if (isRaceError(error)) return;
  const about = describeRecipeSource(slot.source);
  const previous = pass.overdue.get(about);
  const isUrgent =
    slot.valueMarker === undefined ||
    (getMarkerTimeMs(slot.valueMarker, 'expires_at') ?? Infinity) <= Date.now();
  pass.overdue.set(about, {
    count: (previous?.count ?? 0) + 1,
    example: previous?.example ?? `${describeSlot(slot)}: ${error.message}`,
    isUrgent: isUrgent || previous?.isUrgent === true,
  });
}
