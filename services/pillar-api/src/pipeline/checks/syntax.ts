// Earlier releases fail on newer markers, rule operators and merge options, so reject them while one is running.

import type { Bus } from '@colonnade/bus';
import {
  findDefaultStrategy,
  isExportStopPillarName,
  listRuleConditions,
  MERGE_OPTIONS_PILLAR,
  readOutline,
  usesNewerOperators,
} from '@colonnade/contracts';
import type { RecordChange } from '../../estate/pipeline-types.ts';
import {
  ABILITY_CACHE_MS,
  describeOlderServices,
  requireServicesUpgraded,
} from '../../estate/upgrade-checks.ts';
import { parseRule } from '../../minions/membership/rule.ts';
import type { ChangeCheck, ChangeCheckDeps } from './check.ts';
import { isNewLookupSecret } from './lookups.ts';

export const syntaxCompatibilityCheck: ChangeCheck = {
  name: 'syntax',
  finds: 'syntax that a running service of an earlier release cannot read',
  // The cause is not in any one record, so this must end an import or a plan instead of rejecting a line.
  reads: 'minions',
  run: ({ checkSyntax }, { records }) => checkSyntax(records).then((detail) => (detail ? [{ detail }] : [])),
};

type Ability = Parameters<typeof requireServicesUpgraded>[1];

/** The returned function throws ColonnadeError `conflict` | `bus_unavailable`. */
export function createSyntaxCompatibilityCheck(
  bus: Pick<Bus, 'listServices'>,
): ChangeCheckDeps['checkSyntax'] {
  const trustedUntilMs = new Map<Ability, number>();
  const isTrusted = (ability: Ability) => performance.now() < (trustedUntilMs.get(ability) ?? 0);
  async function requireAbility(ability: Ability, usedSyntax: string | undefined): Promise<void> {
    if (usedSyntax === undefined) return;
    await requireServicesUpgraded(bus, ability, `cannot read ${usedSyntax}`);
    trustedUntilMs.set(ability, performance.now() + ABILITY_CACHE_MS);
  }
  async function requireReadable(records: readonly RecordChange[]): Promise<void> {
    if (!isTrusted('stops')) await requireAbility('stops', records.map(findStopSyntax).find(Boolean));
    if (isTrusted('stops')) return;
    if (!isTrusted('matching'))
      await requireAbility('matching', records.map(findMatchingSyntax).find(Boolean));
    // A service that has the later ability has the earlier one too.
    if (!isTrusted('matching') && !isTrusted('markers'))
      await requireAbility('markers', records.map(findMarkerSyntax).find(Boolean));
  }
  const findLookupWarning = createLookupSupportCheck(bus);
  return async (records) => {
    await requireReadable(records);
    return records.some(isNewLookupSecret) ? await findLookupWarning() : undefined;
  };
}

/** 0.6.0 stores a lookup secret like any hidden pillar, and rejects its lookups, so the write itself is safe. */
function createLookupSupportCheck(bus: Pick<Bus, 'listServices'>): () => Promise<string | undefined> {
  let reason: string | undefined;
  let expiryMs = 0;
  return async () => {
    if (performance.now() >= expiryMs) {
      // colonnade.move_secrets matches these words.
      reason = await describeOlderServices(bus, 'lookups', 'cannot look secrets up').catch(() => undefined);
      expiryMs = performance.now() + ABILITY_CACHE_MS;
    }
    return reason && `${reason}. Upgrade all services before your pillar tree calls colonnade.secret`;
  };
}

function findStopSyntax(record: RecordChange): string | undefined {
  const isNew =
    record.kind === 'pillar' && !record.before && isExportStopPillarName(record.after?.name ?? '');
  return isNew ? 'the stops of an export' : undefined;
}

function findMatchingSyntax(record: RecordChange): string | undefined {
  const rule = findNewRule(record);
  if (rule && listRuleConditions(rule).some(({ op }) => op === 'like')) return 'a rule with like';
  const options =
    record.kind === 'pillar' && record.after?.name === MERGE_OPTIONS_PILLAR ? record.after.value : null;
  return findDefaultStrategy(options) === undefined ? undefined : 'a default merge strategy';
}

function findMarkerSyntax(record: RecordChange): string | undefined {
  const rule = findNewRule(record);
  if (rule && usesNewerOperators(rule)) return 'a rule with not, gt, ge, lt or le';
  const outline = record.kind === 'pillar' && record.after ? readOutline(record.after.value) : undefined;
  if (outline?.grains.length) return 'references to grains';
  return outline?.hasRemovals ? 'the marker !remove' : undefined;
}

function findNewRule({ kind, before, after }: RecordChange) {
  const isNew = kind === 'collection' && after?.rule !== undefined && after.rule !== before?.rule;
  return isNew ? parseRule(after.rule as string) : undefined;
}
