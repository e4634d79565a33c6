import type { Document } from 'mongodb';
import type { VersionQueries, VersionSource } from '../records/history-rows.ts';
import type { Tables } from './connection.ts';
import { toNumber } from './documents.ts';
import { buildFilter, toRow } from './queries.ts';
import { INDEX, IS_RELOCATION } from './schema.ts';

/** If pillars average fewer versions than this, a plain scan finds a page of them. */
const VERSIONS_PER_PILLAR = 4;
const NO_VALUE = { value: 0, value_json: 0 };
const ONLY_PID = { _id: 0, pid: 1 };

function buildSourceQuery(source: VersionSource, isByTick: boolean): { filter: Document; hint: Document } {
  return source === 'relocations'
    ? { filter: IS_RELOCATION, hint: isByTick ? INDEX.relocationTick : INDEX.relocationTime }
    : { filter: { pillarenv: { $in: source } }, hint: isByTick ? INDEX.versionTick : INDEX.versionTime };
}

/** @param queryOptions the session and time limit for every operation */
export function createVersionQueries({ versions, pillars }: Tables, queryOptions: object): VersionQueries {
  const aggregate = (hint: Document, ...stages: Document[]) =>
    versions.aggregate(stages, { ...queryOptions, hint }).toArray();
  const readPids = async (filter: Document, hint: Document, limit: number) => {
    const options = { ...queryOptions, hint, sort: hint, limit, projection: ONLY_PID };
    return (await versions.find(filter, options).toArray()).map(({ pid }) => pid);
  };
  // A `$group` that needs only one version of each pillar lets MongoDB skip the others in the index.
  const readDistinctPids = async (hint: Document, $match: Document, ...stages: Document[]) =>
    (await aggregate(hint, { $match }, { $sort: hint }, { $group: { _id: '$pid' } }, ...stages)).map(
      ({ _id }) => String(_id),
    );
  const filterPids = (pids: readonly string[], hint: Document, filter: Document) =>
    pids.length === 0 ? [] : readDistinctPids(hint, { ...filter, pid: { $in: pids } });
  return {
    async findNewest(source, { after, limit, sinceMs, untilMs, fromTick }) {
      const { filter, hint } = buildSourceQuery(source, sinceMs === undefined);
      const where = {
        tick: { from: fromTick, upTo: after?.tick },
        updatedAtMs: { from: sinceMs, below: untilMs },
      };
      const cursorFilter = after && { $or: [{ tick: { $lt: after.tick } }, { pid: { $gt: after.pid } }] };
      const options = {
        ...queryOptions,
        hint,
        limit,
        sort: { tick: -1, pid: 1 },
        projection: NO_VALUE,
      } as const;
      const query: Document = { ...filter, ...buildFilter('marks', where), ...cursorFilter };
      return (await versions.find(query, options).toArray()).map((document) => toRow('marks', document));
    },
    async findFirstVersionsAfter(source, field, above) {
      const { filter, hint } = buildSourceQuery(source, field === 'tick');
      const $match = { ...filter, ...buildFilter('marks', { [field]: { above } }) };
      const groups = await aggregate(hint, { $match }, { $group: { _id: '$pid', tick: { $min: '$tick' } } });
      return groups.map(({ _id, tick }) => ({ pid: _id, tick: toNumber(tick) }));
    },
    async findBoundaryVersions(pids, order, upTo) {
      if (pids.length === 0) return [];
      const direction = order === 'first' ? 1 : -1;
      const groups = await aggregate(
        INDEX.version,
        { $match: buildFilter('marks', { pid: pids, tick: { upTo } }) },
        { $sort: { pid: direction, tick: direction } },
        { $group: { _id: '$pid', end: { $first: '$$ROOT' } } },
        { $project: { end: NO_VALUE } },
      );
      return groups.map(({ end }) => toRow('marks', end));
    },
    findDeletions: ({ name, after, limit }) =>
      readPids(buildFilter('marks', { op: 'delete', pid: { above: after }, name }), INDEX.deletion, limit),
    async findPidsInScope(pillarenv) {
      // Another program's pillars have no pid until they are adopted.
      const options = { ...queryOptions, hint: INDEX.pillarEnv, projection: ONLY_PID };
      return (await pillars.find({ pillarenv, pid: { $gt: '' } }, options).toArray()).map(({ pid }) => pid);
    },
    async findPidsEverInScope(pillarenv, after, limit) {
      const filter = { pillarenv, pid: { $gt: after } };
      const scannedPids = await readPids(filter, INDEX.versionEnv, limit * VERSIONS_PER_PILLAR);
      const distinctPids = [...new Set(scannedPids)];
      // Grouping skips long histories, but it cannot stop at the end of a page.
      const isEnough = scannedPids.length < limit * VERSIONS_PER_PILLAR || distinctPids.length > limit;
      const pids = isEnough
        ? distinctPids
        : await readDistinctPids(INDEX.versionEnv, filter, { $sort: { _id: 1 } }, { $limit: limit + 1 });
      return { pids: pids.slice(0, limit), next: pids.length > limit ? pids[limit - 1] : undefined };
    },
    filterEverInScopes: (pids, pillarenvs) =>
      filterPids(pids, INDEX.versionEnv, { pillarenv: { $in: pillarenvs } }),
    findEverOutlined: ({ after, limit }) =>
      readDistinctPids(
        INDEX.versionOutline,
        { has_outline: true, pid: { $gt: after } },
        { $sort: { _id: 1 } },
        { $limit: limit },
      ),
    filterEverOutlined: (pids) => filterPids(pids, INDEX.versionOutline, { has_outline: true }),
  };
}
