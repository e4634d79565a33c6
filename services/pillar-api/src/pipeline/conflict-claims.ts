// Determines which concurrent changes conflict. The store compares their claims inside its transaction.

import { minionEnv } from '@colonnade/contracts';
import {
  CLAIM_ALL,
  type Clock,
  LINK_CLAIM_PREFIX,
  type PillarDraft,
  type WriteBasis,
} from '@colonnade/estate-store';
import type { ValidationDependencies } from '../effects/dependencies.ts';
import { findReferenceTargets, GRAINS_TARGET, toSharedName } from '../effects/reference-graph.ts';
import { EVERY_NAME, listAffectedNames } from '../effects/simulate-mutations.ts';
import { filterChangesByKind, type RecordChange } from '../estate/pipeline-types.ts';
import type { CheckEnforcementLevels } from './entry-points.ts';
import { listMinionFacingPillars } from './records.ts';

type CheckedChange = {
  records: readonly RecordChange[];
  /** Set for a change that may have more records than it lists. */
  claimsAll?: boolean | undefined;
  verdicts: CheckEnforcementLevels;
  clock: Clock;
  /** Undefined if the change did not need a pass over the minions. */
  dependencies: ValidationDependencies | undefined;
};

/** The scope of one minion, or undefined for something that minions share. */
type Owner = string | undefined;

/** Claimed when a minion's scopes change through its memberships, the collection tree or its master's environments. */
const MEMBERS = 'members';
/** Claimed when a value covered by a schema changes. */
const SCHEMA_VALUE = 'schema-value';
/** Claimed when a referenced grain changes. Only inventories depend on this claim, so it never delays other changes. */
const GRAIN_VALUE = 'grain-value';
/**
 * Claimed when a schema changes, or a reference that a schema depends on. It is the link claim for the empty name,
 * which no pillar has.
 */
const SCHEMA_LINK = LINK_CLAIM_PREFIX;
/** Claimed when an inventory changes. Only a proposal that changes a rule depends on those of other minions. */
const FACTS = 'facts';
/** Claimed when a proposal changes a rule. No pillar has this name either. */
const RULE_LINK = `${LINK_CLAIM_PREFIX}\n`;
/** Claimed when a lookup secret enters or leaves a scope, or its references are written. No pillar has this name. */
const LOOKUP_LINK = `${LINK_CLAIM_PREFIX}\tlookups`;
/** A change to more minions than this is treated as a change to all of them. */
const MAX_OWNERS = 50;

// A secret's values share their claims, because a check can't list those that don't exist yet.
const toValueClaim = (name: string) => `value:${toSharedName(name)}`;
const toLinkClaim = (name: string) => LINK_CLAIM_PREFIX + toSharedName(name);

/**
 * Returns a change's claims and dependencies. A change that cannot fail the reference or schema check needs none,
 * because it would pass in any commit order. As a result, registrations and jobs never delay other changes.
 */
export function computeWriteBasis({
  records,
  claimsAll,
  verdicts,
  clock,
  dependencies,
}: CheckedChange): WriteBasis | undefined {
  if (verdicts.references !== 'refuse' && verdicts.schemas !== 'refuse') return undefined;
  const pillars = claimsAll ? [] : filterChangesByKind(records, 'pillar');
  const writtenPillars = listMinionFacingPillars(pillars);
  const writtenOwners = writtenPillars.map(getPillarOwner);
  const movedOwners = claimsAll ? [undefined] : records.flatMap(listMovedOwners);
  const setsSchema = filterChangesByKind(records, 'schema').some(({ after }) => after !== undefined);
  const {
    affected = listAffectedNames(writtenPillars),
    checked = [],
    hasSchemas = false,
  } = dependencies ?? {};

  const owners = [...writtenOwners, ...movedOwners, ...(setsSchema ? [undefined] : [])];
  const readClaims = checked.map(toValueClaim);
  // Membership changes are allowed to break references, so only schemas depend on them.
  if (hasSchemas) readClaims.push(MEMBERS);
  // Values that reach no minion yet pass every schema, until a minion joins their scope.
  if (dependencies !== undefined && movedOwners.length > 0) readClaims.push(MEMBERS, SCHEMA_VALUE);
  const dependsOn = [...affected.map(toLinkClaim), ...toDependencyKeys(readClaims, owners)];
  if (movedOwners.length > 0) dependsOn.push(SCHEMA_LINK);
  if (claimsAll || listAffectedNames(writtenPillars).includes(EVERY_NAME))
    return { clock, dependsOn, claims: [CLAIM_ALL] };

  const claims = [
    ...writtenPillars.flatMap((pillar, i) =>
      listAffectedNames([pillar]).flatMap((name) => toClaimKeys(toValueClaim(name), writtenOwners[i])),
    ),
    ...movedOwners.flatMap((owner) => toClaimKeys(MEMBERS, owner)),
    ...(hasSchemas ? writtenOwners.flatMap((owner) => toClaimKeys(SCHEMA_VALUE, owner)) : []),
  ];
  if (
    setsSchema ||
    pillars.some(({ after }) => after !== undefined && findReferenceTargets(after)?.length !== 0)
  )
    claims.push(...[...checked, EVERY_NAME].map(toLinkClaim), ...(hasSchemas ? [SCHEMA_LINK] : []));
  return { clock, dependsOn, claims };
}

/**
 * Returns the basis for the check of lost lookups. Only changes that can each cost a lookup conflict, because any other
 * would also pass after its rival. Pass only those `records`.
 * @param hasCompared whether the estate had secrets that made the check read memberships
 */
export function computeLookupBasis(
  { clock, records, claimsAll }: Pick<CheckedChange, 'clock' | 'records' | 'claimsAll'>,
  hasCompared: boolean,
): WriteBasis | undefined {
  if (records.length === 0) return undefined;
  const pillars = listMinionFacingPillars(filterChangesByKind(records, 'pillar'));
  const written = pillars.map(getPillarOwner);
  const moved = records.flatMap(listMovedOwners);
  // Secrets that refer to each other already conflict through the check of references.
  const secrets =
    claimsAll || moved.length > 0 ? [LOOKUP_LINK] : pillars.map(({ name }) => toValueClaim(name));
  const toClaims = (subject: string, owners: readonly Owner[]) =>
    new Set(owners).size > MAX_OWNERS ? [subject] : owners.flatMap((owner) => toClaimKeys(subject, owner));
  return {
    clock,
    dependsOn: toDependencyKeys(hasCompared ? [...secrets, MEMBERS] : secrets, [...written, ...moved]),
    claims: [...toClaims(LOOKUP_LINK, written), ...toClaims(MEMBERS, moved)],
  };
}

/**
 * Returns the basis for an inventory change, whose effect on pillars depends on the previous inventory, references and
 * memberships.
 * @param senderScopes the scopes of the minions that sent an inventory
 * @param changedScopes the scopes of the minions whose pillars change
 */
export function computeGrainsBasis(
  clock: Clock,
  senderScopes: readonly string[],
  changedScopes: readonly string[],
): WriteBasis {
  const dependsOn = [toLinkClaim(GRAINS_TARGET), ...toDependencyKeys([GRAIN_VALUE, MEMBERS], senderScopes)];
  return { clock, dependsOn, claims: changedScopes.flatMap((owner) => toClaimKeys(GRAIN_VALUE, owner)) };
}

/** Returns the basis for a proposal that changes a rule, whose approvals cover the members that it was planned with. */
export function computeRuleBasis(clock: Clock): WriteBasis {
  return { clock, dependsOn: toDependencyKeys([FACTS], [undefined]), claims: [RULE_LINK] };
}

/**
 * Returns the basis for an inventory, which a protection lets through only if it changes no membership.
 * @param owner the minion's scope
 */
export function computeInventoryBasis(clock: Clock, owner: string, isChanged: boolean): WriteBasis {
  const dependsOn = [RULE_LINK, ...toDependencyKeys([FACTS], [owner])];
  return { clock, dependsOn, claims: isChanged ? toClaimKeys(FACTS, owner) : [] };
}

/** Returns a basis that is valid only while both of these are. */
export function mergeWriteBases(
  a: WriteBasis | undefined,
  b: WriteBasis | undefined,
): WriteBasis | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const { clock } = a.clock.tick <= b.clock.tick ? a : b;
  return { clock, dependsOn: [...a.dependsOn, ...b.dependsOn], claims: [...a.claims, ...b.claims] };
}

/** Whether committing the first change would make the store reject the second. */
export function invalidatesBasis({ claims }: WriteBasis, { dependsOn }: WriteBasis): boolean {
  return dependsOn.length > 0 && !new Set(claims).isDisjointFrom(new Set([CLAIM_ALL, ...dependsOn]));
}

function getPillarOwner({ tgtType, pillarenv }: Pick<PillarDraft, 'tgtType' | 'pillarenv'>): Owner {
  return tgtType === 'minion' ? pillarenv : undefined;
}

function listMovedOwners(record: RecordChange): Owner[] {
  const { kind, id, master = '', before, after } = record;
  if (kind === 'minion' && after !== undefined) return [minionEnv(id, master)];
  const isShared = kind === 'master' || (record.kind === 'collection' && !record.isRule);
  return isShared && before !== undefined && after !== undefined ? [undefined] : [];
}

/**
 * Returns the claim keys for a subject. A single minion gets two keys, so that it conflicts with changes to itself or
 * to all minions, but not with changes to another minion.
 */
function toClaimKeys(subject: string, owner: Owner): string[] {
  return owner === undefined ? [subject] : [`${subject}\n`, `${subject}\n${owner}`];
}

function toDependencyKeys(subjects: readonly string[], owners: readonly Owner[]): string[] {
  const distinct = new Set(owners);
  const suffixes = distinct.has(undefined) || distinct.size > MAX_OWNERS ? [''] : [...distinct];
  return subjects.flatMap((subject) => [subject, ...suffixes.map((suffix) => `${subject}\n${suffix}`)]);
}
