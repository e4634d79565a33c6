import type { SQLInputValue } from 'node:sqlite';
import type { VersionKey, VersionQueries, VersionSource } from '../records/history-rows.ts';
import { snakeCase } from '../records/records.ts';
import type { Db } from './connection.ts';
import { IS_OUTLINE, IS_RELOCATION } from './schema.ts';
import { buildConditions, findRows, IN_JSON_LIST, TABLE_SQL, toRow } from './statements.ts';

/** Names the index, because SQLite would rather scan one that saves it a sort. */
function buildSourceClause(
  source: VersionSource,
  indexKind: 'tick' | 'time',
  params: SQLInputValue[],
): string {
  if (source === 'relocations') return `INDEXED BY relocations_by_${indexKind} WHERE ${IS_RELOCATION}`;
  params.push(JSON.stringify(source));
  return `INDEXED BY pillar_versions_by_${indexKind} WHERE pillarenv ${IN_JSON_LIST}`;
}

export function createVersionQueries(db: Db): VersionQueries {
  const readPids = (sql: string, ...params: SQLInputValue[]) =>
    db.allAsArrays(sql, ...params).flat() as string[];
  const filterPids = (pids: readonly string[], filter: string, ...params: SQLInputValue[]) =>
    readPids(
      `SELECT named.value FROM json_each(?) named
       WHERE (SELECT 1 FROM pillar_versions ${filter} AND pid = named.value LIMIT 1)`,
      JSON.stringify(pids),
      ...params,
    );
  return {
    findNewest(source, { after, limit, sinceMs, untilMs, fromTick }) {
      const params: SQLInputValue[] = [];
      const where = {
        tick: { from: fromTick, upTo: after?.tick },
        updatedAtMs: { from: sinceMs, below: untilMs },
      };
      const filter = buildSourceClause(source, sinceMs === undefined ? 'tick' : 'time', params);
      const conditions = [filter, ...buildConditions('marks', where, params), '(tick != ? OR pid > ?)'];
      const sql = `${TABLE_SQL.marks.select} ${conditions.join(' AND ')} ORDER BY tick DESC, pid LIMIT +?`;
      return db
        .allAsArrays(sql, ...params, after?.tick ?? 0, after?.pid ?? '', limit)
        .map((columns) => toRow('marks', columns));
    },
    findFirstVersionsAfter(source, field, above) {
      const params: SQLInputValue[] = [];
      const filter = `${buildSourceClause(source, field === 'tick' ? 'tick' : 'time', params)} AND ${snakeCase(field)} > ?`;
      const sql = `SELECT pid, min(tick) AS tick FROM pillar_versions ${filter} GROUP BY pid`;
      return db.all<VersionKey>(sql, ...params, above);
    },
    findBoundaryVersions: (pids, order, upTo) =>
      pids.flatMap((pid) => findRows(db, 'marks', { where: { pid, tick: { upTo } }, order, limit: 1 })),
    findDeletions: ({ name = null, after, limit }) =>
      readPids(
        `SELECT pid FROM pillar_versions INDEXED BY deletions
         WHERE op = 'delete' AND pid > ? AND name = ifnull(?, name) ORDER BY pid LIMIT +?`,
        after,
        name,
        limit,
      ),
    findPidsInScope: (pillarenv) => readPids('SELECT pid FROM pillars WHERE pillarenv = +?', pillarenv),
    findPidsEverInScope(pillarenv, after, limit) {
      // DISTINCT would visit every version, so jump from one pillar to the next.
      const sql = 'SELECT pid FROM pillar_versions WHERE pillarenv = +? AND pid > +? ORDER BY pid LIMIT 1';
      const pids: string[] = [];
      while (pids.length < limit) {
        const [pid] = readPids(sql, pillarenv, pids.at(-1) ?? after);
        if (pid === undefined) break;
        pids.push(pid);
      }
      return { pids, next: pids[limit - 1] };
    },
    filterEverInScopes: (pids, pillarenvs) =>
      filterPids(
        pids,
        `INDEXED BY pillar_versions_by_env WHERE pillarenv ${IN_JSON_LIST}`,
        JSON.stringify(pillarenvs),
      ),
    findEverOutlined: ({ after, limit }) =>
      readPids(
        `SELECT DISTINCT pid FROM pillar_versions INDEXED BY outline_versions
         WHERE ${IS_OUTLINE} AND pid > ? ORDER BY pid LIMIT +?`,
        after,
        limit,
      ),
    filterEverOutlined: (pids) => filterPids(pids, `INDEXED BY outline_versions WHERE ${IS_OUTLINE}`),
  };
}
