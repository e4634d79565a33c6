import type { Bus } from '@colonnade/bus';
import { type Call, ColonnadeError, LIMITS, remainingMs } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { searchAudit } from '../audit/search.ts';
import type { Finding } from './secrets.ts';
import { type Reveal, traceUser } from './trace.ts';

type Deps = {
  store: Pick<EstateStore, 'listPillars' | 'listVersions'>;
  bus: Pick<Bus, 'request'>;
  call: Call;
};
export type Found = { findings: Finding[]; limits: string[]; next: string | undefined };

const TARGETS = ['root', 'collection', 'minion', 'task', 'task_tpl'] as const;
/** The number of pillars or reveals per step. Each may require a history read. */
const STEP = 100;
const AUDIT = 'audit:';
const PILLARS = 'pillars:';

/**
 * Returns one page of the secrets that a user may know. Paging covers the reveals in the audit log first, then the
 * history of all secrets. A page ends once half of the request's time is spent.
 * @throws ColonnadeError `unprocessable` for an invalid cursor | `unavailable`
 */
export async function findForUser(deps: Deps, user: string, after = AUDIT): Promise<Found> {
  if (!after.startsWith(AUDIT) && !after.startsWith(PILLARS))
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', { field: 'cursor' });
  const keptMs = remainingMs(deps.call) / 2;
  const found: Found = { findings: [], limits: [], next: after };
  for (let at = found.next; at !== undefined; at = found.next) {
    const step = at.startsWith(AUDIT)
      ? await readReveals(deps, user, at.slice(AUDIT.length) || undefined)
      : await readHistories(deps, user, at.slice(PILLARS.length) || undefined);
    found.findings.push(...step.findings);
    found.limits.push(...step.limits);
    found.next = step.next;
    if (remainingMs(deps.call) < keptMs || found.findings.length >= LIMITS.pageRows) break;
  }
  return { ...found, findings: joinFindings(found.findings), limits: [...new Set(found.limits)] };
}

async function readReveals(
  { store, bus, call }: Deps,
  user: string,
  after: string | undefined,
): Promise<Found> {
  const asked = {
    user,
    resource: 'pillars/reveal',
    with_revealed: true,
    limit: STEP,
    ...(after && { after }),
  };
  const page = await searchAudit(bus, asked, call).catch((thrown) => {
    // These codes mean that there is no log to search. Other failures may be temporary, and must not look like a short
    // list.
    if (thrown instanceof ColonnadeError && ['conflict', 'not_found'].includes(thrown.code)) return thrown;
    throw thrown;
  });
  if (page instanceof ColonnadeError)
    return {
      findings: [],
      limits: [`Revealed secrets could not be listed: ${page.message}.`],
      next: PILLARS,
    };
  const findings: Finding[] = [];
  const shown = page.items.filter(({ status }) => status === 200);
  for (const [pid, entries] of Map.groupBy(shown, ({ uid }) => uid)) {
    const reveals = entries.map(({ at, revealed }): Reveal => ({ atMs: Date.parse(at), ...revealed }));
    const traced = traceUser(await store.listVersions(pid), user, reveals);
    findings.push(...traced.filter(({ why }) => why.includes('revealed')));
  }
  const limits =
    page.unverified > 0 ? ['Some lines of the audit log failed the hash chain check and were skipped.'] : [];
  if (page.next !== undefined) return { findings, limits, next: AUDIT + page.next };
  const since = page.oldest ?? 'the start of its oldest file';
  return { findings, limits: [...limits, `The audit log goes back to ${since}.`], next: PILLARS };
}

async function readHistories({ store }: Deps, user: string, after: string | undefined): Promise<Found> {
  const { rows, next } = await store.listPillars({ tgtTypes: TARGETS }, { after, limit: STEP });
  const found: Found = { findings: [], limits: [], next: next && PILLARS + next };
  for (const { pid } of rows.filter(({ isSecret }) => isSecret)) {
    const versions = await store.listVersions(pid);
    found.findings.push(...traceUser(versions, user, []));
    if (versions[0]?.op !== 'create')
      found.limits.push('Retention has removed versions of some secrets, so their authors are unknown.');
  }
  return found;
}

function joinFindings(findings: readonly Finding[]): Finding[] {
  const groups = Map.groupBy(findings, ({ pillar, secret }) => `${pillar.pid} ${secret.field}`);
  return [...groups.values()].map((same) => ({
    ...(same[0] as Finding),
    why: [...new Set(same.flatMap(({ why }) => why))],
  }));
}
