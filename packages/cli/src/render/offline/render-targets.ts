import { isLookupPillar } from '@colonnade/api-client/lookups';
import {
  type CollectionRule,
  ColonnadeError,
  listRuleConditions,
  type RuleCondition,
  zMasterId,
  zMinionId,
} from '@colonnade/contracts';
import { BASE_ENV, matchesRule } from '@colonnade/merge';
import { compareCodePoints, stringifyOrdered, type ValueObject } from '@colonnade/value';
import type { z } from 'zod';
import { usageErrorWithoutHelp } from '../../errors.ts';
import { formatDidYouMean, formatNameList } from '../merge-failures.ts';
import { type FileEstate, listLookupEnvs, listRootEnvs } from './estate.ts';
import type { GrainsByMinion } from './grains.ts';

/** `explicitCollections` holds the explicit memberships, in order. */
export type MinionToRender = {
  master: string;
  id: string;
  explicitCollections: readonly string[];
  grains: ValueObject | undefined;
};

export type RenderTargetOptions = {
  master: string | undefined;
  minion: readonly string[];
  collection: readonly string[];
  env: readonly string[];
};

/** `warnings` describes what the files couldn't tell us, one sentence each. */
export type RenderTargets = { master: string; minions: MinionToRender[]; warnings: string[] };

/** Used if the files name no master, and no pillar depends on which one it is. */
const DEFAULT_MASTER = 'salt';

/**
 * Decides which minions to render.
 * @param grains undefined without --grains
 * @throws ColonnadeError `misconfigured`
 */
export function chooseRenderTargets(
  estate: FileEstate,
  grains: GrainsByMinion | undefined,
  selection: RenderTargetOptions,
): RenderTargets {
  const warnings: string[] = [];
  const masters = [...new Set(estate.minions.map(({ master }) => master))].sort();
  const master = selection.master ?? findMaster(estate, masters, selection.minion);
  assertValidId(zMasterId, master, '--master');
  const unknownMasterWarning =
    masters.length === 0 || masters.includes(master)
      ? undefined
      : `The files have no minions for the master ${master}${formatDidYouMean(master, masters)}`;
  if (unknownMasterWarning !== undefined) warnings.push(unknownMasterWarning);
  if (masters.length === 0) warnings.push(...listRuleMasterWarnings(estate, master));
  for (const id of selection.collection)
    if (!estate.collections.includes(id))
      throw usageErrorWithoutHelp(
        `--collection: no file defines the collection ${id}${formatDidYouMean(id, estate.collections)}`,
      );

  const minionsWithFiles = new Map(
    estate.minions.filter((minion) => minion.master === master).map((minion) => [minion.id, minion]),
  );
  const knownIds = [...new Set([...minionsWithFiles.keys(), ...(grains?.keys() ?? [])])];
  const returnedNoGrains = (id: string) => grains?.has(id) === true && grains.get(id) === undefined;
  const hasExplicitMinions = selection.minion.length > 0;
  const ids = hasExplicitMinions
    ? [...new Set(selection.minion)]
    : knownIds.filter((id) => !returnedNoGrains(id));
  if (ids.length === 0)
    throw usageErrorWithoutHelp(
      unknownMasterWarning ?? 'The files name no minions. Name them with --minion or --grains.',
    );
  for (const id of ids) assertValidId(zMinionId, id, hasExplicitMinions ? '--minion' : '--grains');
  const idsWithoutFiles = new Set(ids.filter((id) => !minionsWithFiles.has(id)));
  const otherMastersMinions = estate.minions.filter(({ id }) => idsWithoutFiles.has(id));
  for (const [otherMaster, group] of Map.groupBy(otherMastersMinions, (minion) => minion.master))
    warnings.push(
      `Rendered as new minions of ${master}, although they have a file under the master ${otherMaster}: ${formatNameList(group.map(({ id }) => id))}. Check --master.`,
    );
  for (const { id } of otherMastersMinions) idsWithoutFiles.delete(id);
  for (const id of selection.minion.filter(
    (minionId) => idsWithoutFiles.has(minionId) && !grains?.has(minionId),
  )) {
    if (/[*?]/u.test(id))
      throw usageErrorWithoutHelp(
        `--minion takes an ID, not a pattern such as ${id}. Repeat it for each minion.`,
      );
    const hint = formatDidYouMean(id, knownIds);
    if (selection.collection.length === 0 || hint !== '.')
      warnings.push(`The minion ${id} has no file, so it is rendered as a new minion${hint}`);
  }
  const absentIds = selection.minion.filter((id) => grains?.has(id) === false);
  if (grains !== undefined && absentIds.length > 0)
    warnings.push(
      `The file for --grains has nothing for ${formatNameList(absentIds)}, only for ${formatNameList([...grains.keys()])}.`,
    );
  const silentIds = hasExplicitMinions ? [] : knownIds.filter(returnedNoGrains);
  if (silentIds.length > 0)
    warnings.push(`Left out, because Salt returned no grains for them: ${formatNameList(silentIds)}.`);
  if (!hasExplicitMinions && grains === undefined)
    warnings.push(
      'Only minions with their own pillars or explicit memberships have a file. Add the others with --grains.',
    );

  const sharedIds = ids.filter((id) => estate.unreadable.has(`${master}/${id}`));
  if (sharedIds.length > 0) {
    const collections = new Set(sharedIds.flatMap((id) => estate.unreadable.get(`${master}/${id}`) ?? []));
    const reason = `${formatNameList(sharedIds)}, because the team may not read ${formatNameList([...collections])}. An admin can add that to the team's "uses", which gives the team its secrets`;
    if (hasExplicitMinions || sharedIds.length === ids.length)
      throw new ColonnadeError('forbidden', `Cannot render ${reason}.`);
    warnings.push(`Left out ${reason}.`);
  }

  const minions = ids
    .filter((id) => !sharedIds.includes(id))
    .sort(compareCodePoints)
    .map((id) => ({
      master,
      id,
      explicitCollections: [
        ...new Set([...(minionsWithFiles.get(id)?.collections ?? []), ...selection.collection]),
      ],
      grains: grains?.get(id),
    }));
  return {
    master,
    minions,
    warnings: [...warnings, ...listRuleWarnings(estate, minions), ...listEnvWarnings(estate, selection.env)],
  };
}

function findMaster(
  { pillars, rules, minions }: FileEstate,
  masters: readonly string[],
  ids: readonly string[],
): string {
  const [owner, otherOwner] = masters.filter((master) =>
    ids.every((id) => minions.some((minion) => minion.master === master && minion.id === id)),
  );
  if (owner !== undefined && otherOwner === undefined) return owner;
  if (masters.length > 1)
    throw usageErrorWithoutHelp(
      `The files have minions of several masters. Choose one with --master: ${masters.join(', ')}.`,
    );
  if (masters[0] !== undefined) return masters[0];
  const dependsOnMaster =
    rules.some(({ rule }) => listRuleFields(rule).includes('master')) ||
    pillars.some(({ form }) => stringifyOrdered(form).includes('colonnade:master'));
  if (!dependsOnMaster) return DEFAULT_MASTER;
  throw usageErrorWithoutHelp(
    "A rule or a reference depends on the master's ID, but the files name no master. Pass --master.",
  );
}

/** If a tree keeps only its secrets in Colonnade, no minion has a file, and only rules name the master. */
function listRuleMasterWarnings({ rules, pillars }: FileEstate, master: string): string[] {
  if (!pillars.some(isLookupPillar)) return [];
  const conditions = rules
    .flatMap(({ rule }) => listRuleConditions(rule))
    .filter(({ field }) => field === 'master');
  if (conditions.some((condition) => matchesRule(condition, { master, id: '', facts: undefined }))) return [];
  const names = conditions.flatMap((condition) => {
    if (condition.op === 'in') return condition.values.map(String);
    return condition.op === 'eq' ? String(condition.value) : [];
  });
  return names.length === 0
    ? []
    : [`No rule in the files names the master ${master}${formatDidYouMean(master, names)}`];
}

function assertValidId(schema: z.ZodType, id: string, option: string): void {
  const [issue] = schema.safeParse(id).error?.issues ?? [];
  if (issue !== undefined) throw usageErrorWithoutHelp(`${option}: "${id}" is not valid: ${issue.message}`);
}

function listRuleWarnings({ rules }: FileEstate, minions: readonly MinionToRender[]): string[] {
  const minionsWithoutGrains = minions.filter(({ grains }) => grains === undefined);
  const inventoryRules = rules.filter(({ rule }) =>
    minionsWithoutGrains.some((minion) => needsInventory(rule, minion)),
  );
  const undecided = minionsWithoutGrains.filter((minion) =>
    inventoryRules.some(({ rule }) => needsInventory(rule, minion)),
  );
  const propertyRules = rules.filter(({ rule }) =>
    listRuleFields(rule).some((field) => /^properties\.(?!grains(?:\.|$))/u.test(field)),
  );
  const formatIds = (records: readonly { id: string }[]) => formatNameList(records.map(({ id }) => id));
  const warnings: string[] = [];
  if (undecided.length > 0)
    warnings.push(
      `There are no grains for ${formatIds(undecided)}, so memberships by rule may be missing: ${formatIds(inventoryRules)}. Use --grains or --collection.`,
    );
  if (propertyRules.length > 0 && minionsWithoutGrains.length < minions.length)
    warnings.push(
      `Grains don't supply the inventory properties that these rules test, so their members may differ: ${formatIds(propertyRules)}.`,
    );
  return warnings;
}

/** If the ID and the master don't decide a rule, neither the rule nor its negation holds. */
function needsInventory(rule: CollectionRule, { master, id }: MinionToRender): boolean {
  const candidate = { master, id, facts: undefined };
  return !matchesRule(rule, candidate) && !matchesRule({ not: rule }, candidate);
}

/** @throws ColonnadeError `misconfigured` if a chosen environment has no pillars */
function listEnvWarnings(estate: FileEstate, selectedEnvs: readonly string[]): string[] {
  const envs = [...new Set([BASE_ENV, ...listRootEnvs(estate)])];
  // An environment without values of its own must be named, to get the shared ones.
  for (const id of listLookupEnvs(estate).length > 0 ? [] : selectedEnvs)
    if (!envs.includes(id))
      throw usageErrorWithoutHelp(
        `--env: the files have no pillars in the environment ${id}${formatDidYouMean(id, envs)}`,
      );
  const omittedEnvs = envs.filter((id) => id !== BASE_ENV && !selectedEnvs.includes(id));
  if (omittedEnvs.length === 0) return [];
  return [
    `These environments are left out, because the files don't say which ones the master uses: ${formatNameList(omittedEnvs)}. Add one with --env.`,
  ];
}

function listRuleFields(rule: CollectionRule): RuleCondition['field'][] {
  if ('field' in rule) return [rule.field];
  return 'not' in rule
    ? listRuleFields(rule.not)
    : ('all' in rule ? rule.all : rule.any).flatMap(listRuleFields);
}
