import { randomUUID } from 'node:crypto';
import { minionEnv } from '@colonnade/contracts';
import {
  type EstateStore,
  type Mutation,
  openEstateStore,
  parseEstateLocation,
} from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';

export const PILLARS_PER_MINION = 100;
const BATCH = 500;
/** A short value, like most plain values in a typical estate. */
export const FILLER_VALUE = fromPlain({
  port: 8080,
  hosts: ['a.example', 'b.example'],
  text: 'x'.repeat(120),
});

/** Opens the store for direct writes, because a million pillars would take an hour over HTTP. */
export function openBenchStore(storeLocation: string): Promise<EstateStore> {
  return openEstateStore(parseEstateLocation(storeLocation));
}

/**
 * Creates the pillars numbered `from` up to `to` for a master, along with the minions they belong to.
 * @param report called after every 10%, so that a slow store does not look hung
 */
export async function fillPillars(
  store: EstateStore,
  master: string,
  from: number,
  to: number,
  report: (text: string) => void = () => {},
): Promise<void> {
  const step = Math.max(BATCH, (to - from) / 10);
  let nextReportAt = from + step;
  for (let minion = Math.ceil(from / PILLARS_PER_MINION); minion * PILLARS_PER_MINION < to; minion += BATCH) {
    const end = Math.min(minion + BATCH, Math.ceil(to / PILLARS_PER_MINION));
    const ids = Array.from({ length: end - minion }, (_, i) => getFillerMinionId(minion + i));
    await write(
      store,
      ids.map((id) => buildMinionMutation(master, id)),
    );
  }
  for (let offset = from; offset < to; offset += BATCH) {
    const numbers = Array.from({ length: Math.min(BATCH, to - offset) }, (_, i) => offset + i);
    await write(
      store,
      numbers.map((index) => buildPillarMutation(master, index)),
    );
    if (offset + BATCH < nextReportAt) continue;
    nextReportAt += step;
    report(`wrote ${Math.min(offset + BATCH, to)} of ${to} pillars`);
  }
}

export function getFillerMinionId(index: number): string {
  return `filled-${index}.example`;
}

async function write(store: EstateStore, mutations: readonly Mutation[]): Promise<void> {
  await store.write({ mutations, events: [], by: 'bench', atMs: Date.now() });
}

function buildMinionMutation(master: string, id: string): Mutation {
  return {
    kind: 'minion.put',
    expect: 'absent',
    record: { master, id, collections: [], registeredBy: 'bench' },
  };
}

function buildPillarMutation(master: string, index: number): Mutation {
  const tgtId = getFillerMinionId(Math.floor(index / PILLARS_PER_MINION));
  const record = {
    pid: randomUUID(),
    tgtType: 'minion' as const,
    tgtId,
    pillarenv: minionEnv(tgtId, master),
    name: `pillar_${index % PILLARS_PER_MINION}`,
    value: FILLER_VALUE,
    isSecret: false,
  };
  return { kind: 'pillar.create', record };
}
