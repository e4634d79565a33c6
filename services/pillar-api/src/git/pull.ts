import { type EstateFileRecord, encodeOrdered, LIMITS, zEstateFileRecord } from '@colonnade/contracts';
import { getExplicitCollections, type RepositoryRecord } from '@colonnade/estate-store';
import { mapWithYields } from '@colonnade/service-kit/scheduling';
import { getSchemaScope } from '../effects/read-schemas.ts';
import type { Estate } from '../estate/estate.ts';
import { toSchemaRequirements } from '../estate/schema-form.ts';
import { findDrift, getDriftBaseline } from './drift.ts';
import { toCollectionFile, toPillarFileForm } from './file-form.ts';
import {
  createTooManyRecordsError,
  type OwnedEstate,
  readOwnedEstate,
  toMinionScope,
} from './owned-estate.ts';

const LINES_PER_CHUNK = 100;

/**
 * Returns the records for a repository's files as JSON lines, starting with the head.
 * @param seen the clock of the last pull
 * @throws ColonnadeError `too_large` | `unavailable`
 */
export async function pullFiles(
  store: Estate['store'],
  repository: RepositoryRecord | undefined,
  seen: number | undefined,
): Promise<string[]> {
  const estate = await readOwnedEstate(store, repository);
  const records = await toFileRecords(estate);
  const drifted = seen === undefined || (await needsNewClock(store, estate, repository, seen));
  return await encodeFileRecords(records, estate.clock.tick, drifted);
}

/** @throws ColonnadeError `too_large` */
export async function encodeFileRecords(
  records: readonly EstateFileRecord[],
  seen: number,
  drifted?: boolean,
): Promise<string[]> {
  if (records.length >= LIMITS.importRecords) throw createTooManyRecordsError();
  const head = { kind: 'head', records: records.length, seen, drifted } as const;
  const lines = await mapWithYields(
    [head, ...records],
    (record) => `${encodeOrdered(zEstateFileRecord, record)}\n`,
  );
  // Each chunk is a write to the socket.
  return await mapWithYields(
    Map.groupBy(lines, (_, index) => Math.floor(index / LINES_PER_CHUNK)).values(),
    (chunk) => chunk.join(''),
  );
}

async function toFileRecords({
  collections,
  minions,
  pillars,
  schemas,
  isOwned,
  isForTeam,
}: OwnedEstate): Promise<EstateFileRecord[]> {
  return [
    ...[...collections.values()]
      .filter(({ id }) => isOwned({ kind: 'collection', id }))
      .map((collection) => ({ ...toCollectionFile(collection), ...(isForTeam && { rule: undefined }) })),
    ...[...minions.values()]
      .map(
        (minion) =>
          ({
            kind: 'minion',
            master: minion.master,
            id: minion.id,
            collections: [...getExplicitCollections(minion)],
          }) satisfies EstateFileRecord,
      )
      .filter(({ collections: memberships }) => memberships.length > 0),
    ...(await mapWithYields(
      pillars.values(),
      ({ scope, pillar }) =>
        ({ kind: 'pillar', scope, name: pillar.name, ...toPillarFileForm(pillar) }) as const,
    )),
    ...[...schemas.values()].map(
      (schema) =>
        ({
          kind: 'schema',
          scope: getSchemaScope(schema),
          name: schema.name,
          ...toSchemaRequirements(schema),
        }) as const,
    ),
  ];
}

/** Whether files that match the estate still need a new `seen` clock, because the old one would block a later plan. */
async function needsNewClock(
  store: Estate['store'],
  estate: OwnedEstate,
  repository: RepositoryRecord | undefined,
  seen: number,
): Promise<boolean> {
  if (seen < (repository?.ownsSince ?? 0) || seen > estate.clock.tick) return true;
  const baseline = getDriftBaseline(repository, seen);
  const firstPage = { pids: undefined, at: baseline.upTo, after: undefined, limit: 1 };
  if ((await store.readScopePage('base', firstPage)).historyFloor.tick > baseline.upTo) return true;
  const scopes = [
    ...[...estate.collections.keys()].map((id) => ({ kind: 'collection', id }) as const),
    ...[...estate.minions.values()].map(toMinionScope),
  ];
  const records = scopes.filter(estate.isOwned).map((scope) => ({ scope }));
  const schemas = [...estate.schemas.values()].map((schema) => ({ scope: getSchemaScope(schema), schema }));
  const drift = findDrift(store, estate, baseline, [...estate.pillars.values(), ...records, ...schemas]);
  return (await drift.next()).done !== true;
}
