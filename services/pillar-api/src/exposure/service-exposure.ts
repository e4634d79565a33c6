import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  describeAuditCoverage,
  LIMITS,
  missingRecordErrorOptions,
  remainingMs,
  SERVICES_MASTER,
  withNewDeadline,
  workloadTokenSubject,
} from '@colonnade/contracts';
import { searchAudit } from '../audit/search.ts';
import type { Estate } from '../estate/estate.ts';
import { toSubscriber } from '../subscriptions/subscriber.ts';
import { findMinionExposure } from './minion-exposure.ts';
import { describeAuditGaps, type ExposureResults, listPillarSecrets, mergeFindings } from './secrets.ts';

type Deps = { store: Estate['store']; bus: Pick<Bus, 'request'>; call: CallContext };

/**
 * Finds the secrets in every scope that a service has or had, and those that it read. Further pages add earlier reads.
 * @throws ColonnadeError `not_found` | `unprocessable` for an unknown collection or cursor
 */
export async function findServiceExposure(
  deps: Deps,
  { id, collections }: { id: string; collections: readonly string[] },
  cursor: string | undefined,
): Promise<ExposureResults> {
  const reservedMs = remainingMs(deps.call) / 2;
  const results: ExposureResults =
    cursor === undefined
      ? await findInScopes(deps, id, collections)
      : { findings: [], limits: [], next: cursor };
  const user = workloadTokenSubject({ kind: 'service', service: id });
  const readPids = new Set<string>();
  try {
    do {
      const query = { user, resource: 'pillars/reveal', limit: LIMITS.pageRows, after: results.next };
      const page = await searchAudit(
        deps.bus,
        query,
        withNewDeadline(remainingMs(deps.call) * 0.8, deps.call),
      );
      for (const { uid, status } of page.items) if (status === 200) readPids.add(uid);
      const coverage = page.next === undefined ? describeAuditCoverage(page) : undefined;
      if (coverage !== undefined) results.limits.push(`Its reads may be incomplete, because ${coverage}.`);
      results.limits.push(...describeAuditGaps(page));
      results.next = page.next;
    } while (results.next !== undefined && remainingMs(deps.call) >= reservedMs);
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.code === 'unprocessable') throw error;
    results.limits.push(`The secrets that it read could not be listed: ${error.message}.`);
    results.next = undefined;
  }
  for (const pid of readPids) {
    const pillar = await deps.store.getVersion(pid);
    if (pillar === undefined || pillar.op === 'delete')
      results.limits.push(
        `It read ${pillar?.name ?? pid}, which has since been deleted, but which other systems may still accept.`,
      );
    else
      for (const secret of listPillarSecrets(pillar))
        results.findings.push({ pillar, secret, reasons: ['revealed'] });
  }
  return { ...results, findings: mergeFindings(results.findings), limits: [...new Set(results.limits)] };
}

async function findInScopes(
  deps: Deps,
  id: string,
  collections: readonly string[],
): Promise<ExposureResults> {
  const service = await deps.store.getService(id);
  const hasHistory = (await deps.store.readStates('minions', `${SERVICES_MASTER}/${id}`)).length > 0;
  if (service === undefined && !hasHistory && collections.length === 0)
    throw new ColonnadeError(
      'not_found',
      'there is no such service, and no history of its collections',
      missingRecordErrorOptions('service'),
    );
  const { findings, limits } =
    hasHistory || collections.length > 0
      ? await findMinionExposure(deps, { master: SERVICES_MASTER, id, collections })
      : { findings: [], limits: ['The history shows no collections for it.'] };
  if (service !== undefined && toSubscriber(service)?.wants.webhook !== undefined)
    limits.push(
      `Its host has the secret of its webhook too. To replace it, run: colonnade subscription rotate-secret ${id}`,
    );
  return { findings, limits, next: undefined };
}
