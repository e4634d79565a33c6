import type { Document } from 'mongodb';
import type { HistoryRows, VersionSource } from '../records/history-rows.ts';
import type { Tables } from './connection.ts';
import { toNumber } from './documents.ts';
import { filterOf, toRow } from './queries.ts';
import { INDEX, IS_RELOCATION } from './schema.ts';

/** If pillars average fewer versions than this, a plain scan finds a page of them. */
const VERSIONS_EACH = 4;
const NO_VALUE = { value: 0, value_json: 0 };
const ONLY_PID = { _id: 0, pid: 1 };

function filterBy(source: VersionSource, isByTick: boolean): { filter: Document; hint: Document } {
  return source === 'relocations'
    ? { filter: IS_RELOCATION, hint: isByTick ? INDEX.relocationTick : INDEX.relocationTime }
    : { filter: { pillarenv: { $in: source } }, hint: isByTick ? INDEX.versionTick : INDEX.versionTime };
}

/** @param within the session and time limit for every operation */
export function createHistoryRows({ versions, pillars }: Tables, within: object): HistoryRows {
  const aggregate = (hint: Document, ...stages: Document[]) =>
    versions.aggregate(stages, { ...within, hint }).toArray();
  const readPids = async (filter: Document, hint: Document, limit: number) => {
    const options = { ...within, hint, sort: hint, limit, projection: ONLY_PID };
    return (await versions.find(filter, options).toArray()).map(({ pid }) => pid);
  };
  // A `$group` that needs only one version of each pillar lets MongoDB skip the others in the index.
  const group = async (hint: Document, $match: Document, ...rest: Document[]) =>
    (await aggregate(hint, { $match }, { $sort: hint }, { $group: { _id: '$pid' } }, ...rest)).map(
      ({ _id }) => String(_id),
    );
  const keep = (pids: readonly string[], hint: Document, filter: Document) =>
    pids.length === 0 ? [] : group(hint, { ...filter, pid: { $in: pids } });
  return {
    async findNewest(source, { after, limit, sinceMs, untilMs, fromTick }) {
      const { filter, hint } = filterBy(source, sinceMs === undefined);
      const where = {
        tick: { from: fromTick, upTo: after?.tick },
        updatedAtMs: { from: sinceMs, below: untilMs },
      };
      const rest = after && { $or: [{ tick: { $lt: after.tick } }, { pid: { $gt: after.pid } }] };
      const options = { ...within, hint, limit, sort: { tick: -1, pid: 1 }, projection: NO_VALUE } as const;
      const wanted: Document = { ...filter, ...filterOf('marks', where), ...rest };
      return (await versions.find(wanted, options).toArray()).map((one) => toRow('marks', one));
    },
    async findLater(source, field, above) {
      const { filter, hint } = filterBy(source, field === 'tick');
      const $match = { ...filter, ...filterOf('marks', { [field]: { above } }) };
      const found = await aggregate(hint, { $match }, { $group: { _id: '$pid', tick: { $min: '$tick' } } });
      return found.map(({ _id, tick }) => ({ pid: _id, tick: toNumber(tick) }));
    },
    async findEnds(pids, order, upTo) {
      if (pids.length === 0) return [];
      const way = order === 'first' ? 1 : -1;
      const found = await aggregate(
        INDEX.version,
        { $match: filterOf('marks', { pid: pids, tick: { upTo } }) },
        { $sort: { pid: way, tick: way } },
        { $group: { _id: '$pid', end: { $first: '$$ROOT' } } },
        { $project: { end: NO_VALUE } },
      );
      return found.map(({ end }) => toRow('marks', end));
    },
    findDeletions: ({ name, after, limit }) =>
      readPids(filterOf('marks', { op: 'delete', pid: { above: after }, name }), INDEX.deletion, limit),
    async findStanding(pillarenv) {
      // Another program's pillars have no pid until they are adopted.
      const options = { ...within, hint: INDEX.pillarEnv, projection: ONLY_PID };
      return (await pillars.find({ pillarenv, pid: { $gt: '' } }, options).toArray()).map(({ pid }) => pid);
    },
    async findStood(pillarenv, after, limit) {
      const filter = { pillarenv, pid: { $gt: after } };
      const next = await readPids(filter, INDEX.versionEnv, limit * VERSIONS_EACH);
      const seen = [...new Set(next)];
      // Grouping skips long histories, but it cannot stop at the end of a page.
      const isEnough = next.length < limit * VERSIONS_EACH || seen.length > limit;
      const found = isEnough
        ? seen
        : await group(INDEX.versionEnv, filter, { $sort: { _id: 1 } }, { $limit: limit + 1 });
      return { pids: found.slice(0, limit), next: found.length > limit ? found[limit - 1] : undefined };
    },
    keepStood: (pids, pillarenvs) => keep(pids, INDEX.versionEnv, { pillarenv: { $in: pillarenvs } }),
    keepOutlined: (pids) => keep(pids, INDEX.versionOutline, { has_outline: true }),
  };
}
