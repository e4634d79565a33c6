import type { ApiClient } from '@colonnade/embedded';
import type { StreamedEvent } from '@colonnade/test-support/streams';
import { fromPlain, type Value } from '@colonnade/value';
import { ABSENT, type RunHistory, recordViolation, type ValueId } from '../history.ts';
import {
  FIXED_INITIAL_VALUE,
  MEMBERSHIP_KEY,
  parseValueId,
  ROAMER_COLLECTIONS,
  ROAMING_MINION,
} from '../workload/estate.ts';

/** Marks a secret whose value no client reported. */
export const UNKNOWN_SECRET = '?';

/** A register's value from `tick` onward. */
export type RegisterVersion = {
  tick: number;
  id: ValueId;
  pid: string;
  op: 'create' | 'update' | 'delete' | 'set';
};

/** The estate's own history: every version of every register, sorted by tick. */
export type GroundTruth = ReadonlyMap<string, readonly RegisterVersion[]>;

/** Returns a register's value before the run's first write. */
export function getInitialValue(key: string): ValueId {
  if (key === MEMBERSHIP_KEY) return ROAMER_COLLECTIONS[0];
  return key === 'tree tuned' ? FIXED_INITIAL_VALUE : ABSENT;
}

/** Reads the history of every pillar that appears in a response, an event or the pillar list. */
export async function readGroundTruth(
  api: ApiClient,
  history: RunHistory,
  events: readonly StreamedEvent[],
): Promise<GroundTruth> {
  const keysByPid = new Map(history.keysByPid);
  for (const { type, data } of events) {
    const key = type.startsWith('pillar.') ? findRegisterKey(data.pillarenv, data.name) : undefined;
    if (key !== undefined) keysByPid.set(String(data.pid), key);
  }
  for (const pillar of await listPillars(api)) {
    const key = findRegisterKey(pillar.pillarenv, pillar.name);
    if (key !== undefined) keysByPid.set(String(pillar.pid), key);
  }
  const truth = new Map<string, RegisterVersion[]>();
  for (const [pid, key] of keysByPid) {
    const versions = await readVersions(api, pid, history);
    truth.set(key, [...(truth.get(key) ?? []), ...versions]);
  }
  truth.set(MEMBERSHIP_KEY, buildMembershipVersions(events));
  for (const versions of truth.values()) versions.sort((a, b) => a.tick - b.tick);
  return truth;
}

/** Returns the register for a pillar's environment and name, or undefined for pillars that never change. */
function findRegisterKey(pillarenv: unknown, name: unknown): string | undefined {
  const env = String(pillarenv);
  if (env === 'base') return `root ${name}`;
  const [, minion, master] = /^minion_id:(.+);master:(.+)$/u.exec(env) ?? [];
  if (minion !== undefined) return `${master}/${minion} ${name}`;
  return env.startsWith('collection:tree;') ? `tree ${name}` : undefined;
}

async function listPillars(api: ApiClient): Promise<Record<string, Value>[]> {
  const response = await api.call('POST', '/pillars/list', fromPlain({ limit: 500 }));
  return (response.value as unknown as { items: Record<string, Value>[] }).items;
}

type ApiVersion = { op: 'create' | 'update' | 'delete'; value: Value; is_secret: boolean; clock: bigint };

async function readVersions(api: ApiClient, pid: string, history: RunHistory): Promise<RegisterVersion[]> {
  const versions: RegisterVersion[] = [];
  for (let cursor = ''; ;) {
    const query = cursor === '' ? '' : `&cursor=${encodeURIComponent(cursor)}`;
    const response = await api.call('GET', `/pillars/${pid}/versions?limit=500${query}`);
    const page = response.value as unknown as { items: ApiVersion[]; next_cursor: string | null };
    for (const { op, value, is_secret, clock } of page.items) {
      const valueId = is_secret
        ? (history.secretsByPid.get(pid) ?? UNKNOWN_SECRET)
        : parseValueId(value, undefined);
      if (valueId === undefined) recordViolation(history, 'torn value', `a version of ${pid}`);
      versions.push({ tick: Number(clock), id: op === 'delete' ? ABSENT : (valueId ?? ABSENT), pid, op });
    }
    if (page.next_cursor === null) return versions;
    cursor = page.next_cursor;
  }
}

/** Minions have no version history, so their memberships are reconstructed from events. */
function buildMembershipVersions(events: readonly StreamedEvent[]): RegisterVersion[] {
  const [master, minion] = ROAMING_MINION.split('/');
  const roamerEvents = events.filter(
    ({ type, data }) => type.startsWith('minion.') && data.master === master && data.id === minion,
  );
  return roamerEvents.map(({ tick, data }) => {
    const [id = ABSENT] = data.collections as string[];
    return { tick, id, pid: ROAMING_MINION, op: 'set' };
  });
}
