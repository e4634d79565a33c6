// Keeps each minion's record of use up to date. docs/decisions/pillars.md explains why it can be trusted.
import { type CallContext, ColonnadeError, LIMITS, type SecretUseReport } from '@colonnade/contracts';
import {
  type Clock,
  type ScopedLookup,
  type SecretUse,
  toLookupKey,
  usesEverything,
} from '@colonnade/estate-store';
import { AUTO_ENV, listLookupSecrets, unlessInvalid } from '@colonnade/merge';
import { digestPolicyContent } from '@colonnade/policies/text';
import { compileForHooks } from '../compile.ts';
import type { MergeDeps, MergeRequest, MergeResult } from '../handle-merge.ts';
import { captureMinionScopes } from './minion-scopes.ts';
import type { UseReporter } from './use-reporter.ts';
import { digestLookup, digestMinionLookups, digestUsedLookups, type MinionScopes } from './used-digest.ts';

type Deps = {
  readUse(minion: { master: string; id: string }): Promise<SecretUse | undefined>;
  reporter: Pick<UseReporter, 'reportNow' | 'reportLater'>;
};
type Merge = (request: MergeRequest, deps: MergeDeps, call: CallContext) => Promise<MergeResult>;
/** The estate that a request was last planned on. */
type Planned = { minion: MinionScopes; clock: Clock };

/** Such a request was refused before its name mattered. */
const REFUSAL_CODES = [
  'unauthorized',
  'forbidden',
  'unknown_master',
  'unknown_minion',
  'precondition_failed',
];

/** Returns a merge that reports a minion's first use of a secret before it returns the value. */
export function withUseTracking(merge: Merge, deps: Deps): Merge {
  return async (request, mergeDeps, call) => {
    if (!isFromCompile(request)) return await merge(request, mergeDeps, call);
    let planned: Planned | undefined;
    let reading: Promise<SecretUse | undefined> | undefined;
    const watchers = watchReads(mergeDeps.estate, request, (latest) => {
      planned = latest;
      // Without the record, every lookup is reported as new.
      if (latest)
        reading ??= deps.readUse({ master: request.master, id: request.minionId }).catch(() => undefined);
    });
    const track = async (lookups: readonly ScopedLookup[], isServed: boolean) => {
      if (planned === undefined) return;
      const use = await reading;
      const pillarenv = request.pillarenv === AUTO_ENV ? undefined : request.pillarenv;
      const made = lookups.map(({ name, env }) => ({ name, env, pillarenv }));
      const report = buildReport(planned, use, made, isServed);
      if (isServed && use !== undefined && usesEverything(use) && use.lookups.length < LIMITS.usedLookups)
        report.restart = await buildRestart(planned, use, mergeDeps);
      if (report.restart !== undefined || report.clock !== undefined)
        await deps.reporter.reportNow({ ...report, clock: planned.clock.tick }, call);
      else if (report.lookups.length > 0 || (isServed && use !== undefined && use.day !== report.day))
        deps.reporter.reportLater(report);
    };
    const result = await merge(request, { ...mergeDeps, ...watchers }, call).catch(async (error) => {
      const isRefusal = error instanceof ColonnadeError && REFUSAL_CODES.includes(error.code);
      if (request.secret !== undefined && !isRefusal)
        await track([{ name: request.secret, env: request.saltenv }], false);
      throw error;
    });
    await track(result.sent ?? [], true);
    return result;
  };
}

/**
 * A master without the external pillar sends its lookups as probes, and so does a runner, which also registers nobody.
 * A runner's pillar for a host without a key may therefore have had lookups that don't count.
 */
function isFromCompile({ secret, probeSecrets, isProbe, register, pillarenv }: MergeRequest): boolean {
  if (secret !== undefined) return !isProbe || register !== false;
  return probeSecrets === undefined && !isProbe && register !== false && !pillarenv.includes('task:');
}

/** Calls `onRead` after each read, even one whose computation throws, with undefined if there is nothing to record. */
function watchReads(
  estate: MergeDeps['estate'],
  request: MergeRequest,
  onRead: (planned: Planned | undefined) => void,
): Pick<MergeDeps, 'estate' | 'onPlanned'> {
  let plannedScopes: readonly string[] | undefined;
  const read: MergeDeps['estate']['read'] = async (call, compute, options) => {
    const { clock, result } = await estate.read(
      call,
      (view) => {
        plannedScopes = undefined;
        const capture = () =>
          view.isUnmigrated?.() ? undefined : captureMinionScopes(view, request, plannedScopes);
        try {
          return { value: compute(view), minion: capture() };
        } catch (error) {
          return { error, minion: capture() };
        }
      },
      options,
    );
    const { minion } = result;
    const isRelevant = minion !== undefined && (request.secret !== undefined || hasLookupSecrets(minion));
    onRead(isRelevant ? { minion, clock } : undefined);
    if ('error' in result) throw result.error;
    return { clock, result: result.value };
  };
  return {
    estate: { read },
    onPlanned(scopes) {
      plannedScopes = scopes;
    },
  };
}

const hasLookupSecrets = ({ view, scopes }: MinionScopes): boolean =>
  scopes.some((scope) => listLookupSecrets(view.scope(scope)).length > 0);

/** Lists the lookups that the record lacks for today. `clock` is set only if it lacks one altogether. */
function buildReport(
  { minion, clock }: Planned,
  use: SecretUse | undefined,
  lookups: readonly ScopedLookup[],
  isServed: boolean,
): SecretUseReport {
  const day = new Date().toISOString().slice(0, 10);
  const days = new Map(use?.lookups.map((lookup) => [toLookupKey(lookup), lookup.day]));
  const isFull = days.size >= LIMITS.usedLookups;
  const due = lookups
    .filter((lookup) => (days.get(toLookupKey(lookup)) ?? (isFull ? day : undefined)) !== day)
    .slice(0, LIMITS.usedLookups);
  return {
    master: minion.master,
    id: minion.minionId,
    day,
    ...(due.some((lookup) => !days.has(toLookupKey(lookup))) && { clock: clock.tick }),
    is_served: isServed,
    lookups: due.map((lookup) => withDigest(minion, lookup)),
  };
}

const withDigest = (minion: MinionScopes, { name, env, pillarenv }: ScopedLookup) => ({
  name,
  ...(env !== undefined && { env }),
  ...(pillarenv !== undefined && { pillarenv }),
  digest: digestLookup(minion, { name, env, pillarenv }),
});

/**
 * The record starts from the digest of all secrets in scope. If the minion's last generation has another one, it gets
 * a refresh, because this compile may not be its usual one.
 * @returns undefined if a pillar is damaged, which leaves the record incomplete
 */
async function buildRestart(
  { minion, clock }: Planned,
  use: SecretUse,
  { readMinionState, policy }: MergeDeps,
): Promise<SecretUseReport['restart']> {
  const digest = unlessInvalid(() => ({ all: digestMinionLookups(minion, use) }));
  if (digest === undefined) return undefined;
  const previous = digestUsedLookups(minion, use);
  const state = await readMinionState(clock.incarnation, use).catch(() => undefined);
  const policyDigest = unlessInvalid(() =>
    digestPolicyContent(compileForHooks(minion.view, minion, policy, use).compiled),
  );
  return {
    epoch: use.storeEpoch,
    ...(digest.all !== undefined && { digest: digest.all }),
    ...(previous !== undefined && { previous_digest: previous }),
    lookups: use.lookups.map((lookup) => withDigest(minion, lookup)),
    is_checked: policyDigest !== undefined && state?.digest === policyDigest,
  };
}
