import {
  type AffectedTarget,
  type CloudEvent,
  cloudEventType,
  EVENT_DATA_SCHEMAS,
  getLookupName,
  isServiceMember,
  parseEnv,
  zAffectedTarget,
  zPillarEventLocation,
} from '@colonnade/contracts';
import { getDefinitionKind } from '@colonnade/policies/kinds';
import type { z } from 'zod';
import type { MinionName } from '../store/touched-targets.ts';

const IMPORTED = cloudEventType('estate.imported');
const DELETED = cloudEventType('minion.deleted');
const MOVED = cloudEventType('minion.moved');
const zPillarData = zPillarEventLocation.omit({ name: true });
const zMinionData = EVENT_DATA_SCHEMAS['minion.updated'].pick({ master: true, id: true });
const zMovedData = EVENT_DATA_SCHEMAS['minion.moved'].pick({ id: true, from_master: true });
const zNamedData = zPillarEventLocation.pick({ name: true });
const zChangedPillar = EVENT_DATA_SCHEMAS['pillar.updated'].pick({ pid: true, name: true });
const zCollectionData = EVENT_DATA_SCHEMAS['collection.updated'].pick({ id: true });
const zMasterData = EVENT_DATA_SCHEMAS['master.updated'].pick({ serve: true });
const zImportData = EVENT_DATA_SCHEMAS['estate.imported'].pick({ scopes: true, techniques: true });
const zPillarMovedData = zPillarData.extend({ from: zPillarData });

export const ALL_MINIONS: readonly AffectedTarget[] = [{ kind: 'all' }];

/**
 * Returns the minions whose policies an event may change. Masters' environments, inventories and task pillars are not
 * part of any policy. An unreadable event touches every minion.
 */
export function listTargetsTouchedByEvent(event: CloudEvent): readonly AffectedTarget[] {
  try {
    if (event.type === IMPORTED) return listTouchedByImport(event);
    return narrowToUsers(event, readTouched(event));
  } catch {
    return ALL_MINIONS;
  }
}

/** Describes a change for people, such as `pillar.updated motd at clock 42`. */
export function describeChangeCause({ type, subject, data, clock }: CloudEvent): string {
  const name = zNamedData.safeParse(data).data?.name ?? subject;
  return `${type.replace(/^colonnade\.|\.v\d+$/gu, '')} ${name} at clock ${clock}`;
}

/**
 * Returns the minion whose folder can be removed once the event's hooks have finished, because it was deleted or moved
 * to another master.
 */
export function findRemovedMinion({ type, data }: Pick<CloudEvent, 'type' | 'data'>): MinionName | undefined {
  if (type === DELETED) return zMinionData.safeParse(data).data;
  if (type !== MOVED) return undefined;
  const moved = zMovedData.safeParse(data).data;
  return moved === undefined ? undefined : { master: moved.from_master, id: moved.id };
}

function listTouchedByImport({ data, clock }: CloudEvent): readonly AffectedTarget[] {
  const { scopes, techniques } = zImportData.parse(data);
  if (techniques === undefined) return listTouchedByScopes(scopes);
  return [{ kind: 'users', changes: techniques.map((pid) => ({ pid, clock: Number(clock) })) }];
}

/** pillar-api decides whether the pillar really was only a lookup secret or a technique. */
function narrowToUsers(
  { data, clock }: CloudEvent,
  targets: readonly AffectedTarget[],
): readonly AffectedTarget[] {
  const pillar = zChangedPillar.safeParse(data).data;
  if (pillar === undefined) return targets;
  if (getLookupName(pillar.name) === undefined && getDefinitionKind(pillar.name) !== 'technique')
    return targets;
  const changes = [{ pid: pillar.pid, clock: Number(clock) }];
  return targets.map((target) => {
    if (target.kind === 'minion') return target;
    const scope = target.kind === 'collection' && { collection: target.id };
    return { kind: 'users', ...scope, changes };
  });
}

function readTouched({ type, data }: CloudEvent): readonly AffectedTarget[] {
  const [, aggregate, action] = /^colonnade\.([a-z]+)\.([a-z-]+)\.v\d+$/u.exec(type) ?? [];
  if (aggregate === 'collection') {
    return [zAffectedTarget.parse({ kind: 'collection', id: zCollectionData.parse(data).id })];
  }
  if (aggregate === 'minion') {
    if (action?.startsWith('inventory-')) return [];
    // After a move, the minion is compiled only under its new master. `findRemovedMinion` handles the old one.
    const { master, id } = zMinionData.parse(data);
    return [zAffectedTarget.parse({ kind: 'minion', master, id })];
  }
  // The master's minions need a generation that records where their secrets come from.
  if (
    aggregate === 'master' &&
    action === 'updated' &&
    zMasterData.safeParse(data).data?.serve === 'generation'
  )
    return ALL_MINIONS;
  if (aggregate !== 'pillar') return [];
  if (action !== 'moved') return listTouchedByPillar(zPillarData.parse(data));
  const { from, ...to } = zPillarMovedData.parse(data);
  const touched = [...listTouchedByPillar(from), ...listTouchedByPillar(to)];
  return touched.some(({ kind }) => kind === 'all') ? ALL_MINIONS : touched;
}

function listTouchedByPillar({
  tgt_type,
  tgt_id,
  pillarenv,
}: z.infer<typeof zPillarData>): readonly AffectedTarget[] {
  if (tgt_type === 'root') return ALL_MINIONS;
  if (tgt_type === 'collection') return [zAffectedTarget.parse({ kind: 'collection', id: tgt_id })];
  if (tgt_type !== 'minion') return [];
  // The format is `minion_id:{id};master:{master}`, and neither ID can contain a separator.
  const master = pillarenv.slice(pillarenv.lastIndexOf(';master:') + ';master:'.length);
  return listTouchedMinion(master, tgt_id);
}

/** A service has no generations. */
function listTouchedMinion(master: string, id: string): AffectedTarget[] {
  return isServiceMember({ master }) ? [] : [zAffectedTarget.parse({ kind: 'minion', master, id })];
}

/** An import event lists the scopes of its pillars. A plain environment or an unknown scope touches every minion. */
function listTouchedByScopes(scopes: readonly string[]): readonly AffectedTarget[] {
  const touched = scopes.flatMap((scope): AffectedTarget[] => {
    const env = parseEnv(scope);
    if (env.kind === 'collection')
      return [zAffectedTarget.parse({ kind: 'collection', id: env.collectionId })];
    if (env.kind === 'minion') return listTouchedMinion(env.master, env.minionId);
    return env.kind === 'task' || env.kind === 'task_tpl' ? [] : [{ kind: 'all' }];
  });
  return touched.some(({ kind }) => kind === 'all') ? ALL_MINIONS : touched;
}
