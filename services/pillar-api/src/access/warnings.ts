// Warnings that accompany the lists of `pillar access`: settings that widen access, and roles that miss their target.
import {
  formatShortList,
  isLookupSecret,
  parseLookupPillarName,
  readOutline,
  shortenList,
  type Vitals,
} from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import type { MasterRecord, PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, listSecretSourceNames } from '@colonnade/merge';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import { listPerMinionRecipes } from '../generated-values/slots.ts';
import { holdsSecret } from './carriers.ts';
import type { RoleHolder } from './holders.ts';

const MAX_NAMES = 10;
const MAX_MISSING_COLLECTIONS = 20;

export const GENERATIONS_WARNING =
  "not every minion's last accepted pillar could be checked, so one that has lost access is missing until the hooks have judged that change";

export function describePillarLimits(pillar: PillarRecord): string[] {
  const referenced = listSecretSourceNames(pillar).filter((name) => !isGeneratedPillarName(name));
  const warnings: string[] = [];
  if (!holdsSecret(pillar))
    warnings.push('this pillar has no secret of its own, so the list shows who can read its plain value');
  if (referenced.length > 0)
    warnings.push(
      `it refers to secrets that have their own readers: ${formatShortList(referenced, MAX_NAMES)}`,
    );
  if (listPerMinionRecipes(pillar).length > 0)
    warnings.push("each minion's generated value is a pillar of that minion, and has its own readers");
  const env = parseLookupPillarName(pillar.name)?.env;
  if (isLookupSecret(pillar) && env !== undefined)
    warnings.push(`only the pillar files of ${env} get this value, but any minion can ask for those`);
  if (isLookupSecret(pillar) && pillar.tgtType === 'root' && pillar.pillarenv !== BASE_ENV)
    warnings.push(
      `lookups don't search the root environment ${pillar.pillarenv}, so the listed minions can look it up only if their master's module names that in its pillarenv option`,
    );
  if (pillar.tgtType === 'task') warnings.push("the task's identity can read it until the task ends");
  if (pillar.tgtType === 'task_tpl')
    warnings.push('the identity of each task that its user starts from this template can read it');
  if (pillar.tgtType === 'minion' && !readOutline(pillar.value)?.hidden)
    warnings.push("the minion's identity can read it too, if its master requests one");
  return warnings;
}

export function isTrusting(mergers: readonly Vitals[]): boolean {
  return mergers.some(({ pillarenv_policy }) => pillarenv_policy === 'trust');
}

export function describeMergerRisks(mergers: readonly Vitals[]): string[] {
  const warnings: string[] = [];
  if (isTrusting(mergers))
    warnings.push('a pillar-merger has PILLARENV_POLICY=trust, so any minion can request any scope');
  else if (mergers.length === 0 || mergers.some(({ pillarenv_policy }) => pillarenv_policy === undefined))
    warnings.push(
      'not every pillar-merger reported its settings. With PILLARENV_POLICY=trust, minions that are not listed can request it too',
    );
  if (mergers.some(({ uses_salt_box }) => uses_salt_box))
    warnings.push(
      "the Salt.Box channel is on, so anyone who can publish and subscribe on Salt.Box's Redis can get the pillars of its masters",
    );
  return warnings;
}

/** @param masters the masters on which a new minion could get the pillar */
export function describeRegistrationRisk(masters: readonly MasterRecord[], showsNames: boolean): string[] {
  const ids = masters.filter(({ onUnknownMinion }) => onUnknownMinion === 'register').map(({ id }) => id);
  if (ids.length === 0) return [];
  const where = showsNames ? formatShortList(ids, MAX_NAMES) : 'a master';
  return [
    `unknown minions are registered automatically on ${where}, so any host whose key Salt accepts there could get it. To prevent that, an admin can run: colonnade master set MASTER --on-unknown-minion refuse`,
  ];
}

/** Such a role grants nothing today, but would apply to any collection that is created with that ID. */
export function describeMissingCollections(holders: readonly RoleHolder[], ids: readonly string[]): string[] {
  const existing = new Set(ids);
  const missing = holders
    .filter(({ kind }) => kind !== 'sign_in')
    .flatMap(({ kind, name, granted }) =>
      [
        ...new Set(granted.scopedRoles.flatMap(({ collections = [] }) => collections)).difference(existing),
      ].map((id) => ({ holder: `${kind === 'ci_rule' ? 'CI rule' : kind} ${name}`, id })),
    );
  return shortenList(missing, MAX_MISSING_COLLECTIONS).map((item) => {
    if (typeof item === 'string') return `${item} roles name collections that don't exist`;
    const closest = findClosestName(item.id, ids);
    const hint = closest === undefined ? '' : `; did you mean ${closest}?`;
    return `the ${item.holder} has a role for the collection ${item.id}, which doesn't exist${hint}`;
  });
}
