// Says which concurrent changes conflict. The store compares the claims inside its transaction.
import { minionEnv } from '@colonnade/contracts';
import { type Basis, CLAIM_ALL, type Clock, LINK, type Mutation } from '@colonnade/estate-store';
import type { Dependencies } from '../effects/dependencies.ts';
import { GRAINS, targetsOf } from '../effects/graph.ts';
import { namesOf, reachesMinions } from '../effects/mutated.ts';
import type { PillarChange } from '../estate/change.ts';
import type { Verdicts } from './doors.ts';

type Checked = {
  mutations: readonly Mutation[];
  /** Undefined for a bulk change, whose pillars may be too many to hold. */
  pillars: readonly PillarChange[] | undefined;
  verdicts: Verdicts;
  clock: Clock;
  /** Undefined if the change needed no walk over the minions. */
  dependencies: Dependencies | undefined;
};

/** The scope of one minion, or undefined for something that minions share. */
type Owner = string | undefined;

/** A minion's scopes change: its memberships, the tree, or a master's environments. */
const MEMBERS = 'members';
/** A value changes that a schema applies to. */
const SCHEMA_VALUE = 'schema-value';
/** A grain changes that a pillar refers to. Only inventories depend on it, so they hold up no other change. */
const GRAIN_VALUE = 'grain-value';
/** A schema is set, or a reference that leads into one. No pillar has an empty name. */
const SCHEMA_LINK = LINK;
/** A change of more minions is treated like a change of all. */
const MAX_OWNERS = 50;

const ofValue = (name: string) => `value:${name}`;
const ofLink = (name: string) => LINK + name;

/**
 * A change that can be refused for neither references nor schemas needs no basis: whichever commit comes first, the result
 * is the same as if it had come last, when it would have passed too. So registrations and jobs never hold up a change.
 */
export function basisOf({ mutations, pillars, verdicts, clock, dependencies }: Checked): Basis | undefined {
  if (verdicts.references !== 'refuse' && verdicts.schemas !== 'refuse') return undefined;
  const isBulk = pillars === undefined;
  const written = (pillars ?? [])
    .flatMap(({ before, after }) => [before ?? [], after ?? []].flat())
    .filter(reachesMinions);
  const writers = written.map(({ tgtType, pillarenv }) => (tgtType === 'minion' ? pillarenv : undefined));
  const movers = isBulk ? [undefined] : mutations.flatMap(moversOf);
  const setsSchema = mutations.some(({ kind }) => kind === 'schema.put');
  const { affected = namesOf(written), checked = [], hasSchemas = false } = dependencies ?? {};

  const owners = [...writers, ...movers, ...(setsSchema ? [undefined] : [])];
  const read = checked.map(ofValue);
  // A membership may break a reference, so only schemas depend on memberships.
  if (hasSchemas) read.push(MEMBERS);
  // Values that reach no minion yet pass every schema, until a minion joins their scope.
  if (dependencies !== undefined && movers.length > 0) read.push(MEMBERS, SCHEMA_VALUE);
  const dependsOn = [...affected.map(ofLink), ...dependOn(read, owners)];
  if (movers.length > 0) dependsOn.push(SCHEMA_LINK);
  if (isBulk) return { clock, dependsOn, claims: [CLAIM_ALL] };

  const claims = [
    ...written.flatMap((pillar, i) => namesOf([pillar]).flatMap((name) => claim(ofValue(name), writers[i]))),
    ...movers.flatMap((owner) => claim(MEMBERS, owner)),
    ...(hasSchemas ? writers.flatMap((owner) => claim(SCHEMA_VALUE, owner)) : []),
  ];
  if (setsSchema || pillars.some(({ after }) => after !== undefined && targetsOf(after)?.length !== 0))
    claims.push(...checked.map(ofLink), ...(hasSchemas ? [SCHEMA_LINK] : []));
  return { clock, dependsOn, claims };
}

/**
 * Whether an inventory changes a pillar depends on the inventory before it, on references, and on memberships.
 * @param sent the scopes of the minions that send one
 * @param changed those whose pillars change
 */
export function basisOfGrains(clock: Clock, sent: readonly string[], changed: readonly string[]): Basis {
  const dependsOn = [ofLink(GRAINS), ...dependOn([GRAIN_VALUE, MEMBERS], sent)];
  return { clock, dependsOn, claims: changed.flatMap((owner) => claim(GRAIN_VALUE, owner)) };
}

/** Whether a commit of the first change would make the store refuse the second. */
export function outdates({ claims }: Basis, { dependsOn }: Basis): boolean {
  return dependsOn.length > 0 && !new Set(claims).isDisjointFrom(new Set([CLAIM_ALL, ...dependsOn]));
}

function moversOf(mutation: Mutation): Owner[] {
  if (mutation.kind === 'minion.put') return [minionEnv(mutation.record.id, mutation.record.master)];
  if (mutation.kind === 'minion.ruled') return [minionEnv(mutation.id, mutation.master)];
  const isShared = mutation.kind === 'collection.put' || mutation.kind === 'master.put';
  return isShared && mutation.expect !== 'absent' ? [undefined] : [];
}

/** A claim for one minion has two forms, so that it meets changes of this minion and of all, but not of another. */
function claim(subject: string, owner: Owner): string[] {
  return owner === undefined ? [subject] : [`${subject}\n`, `${subject}\n${owner}`];
}

function dependOn(subjects: readonly string[], owners: readonly Owner[]): string[] {
  const distinct = new Set(owners);
  const suffixes = distinct.has(undefined) || distinct.size > MAX_OWNERS ? [''] : [...distinct];
  return subjects.flatMap((subject) => [subject, ...suffixes.map((suffix) => `${subject}\n${suffix}`)]);
}
