import {
  ColonnadeError,
  isWholeSecret,
  missingRecordErrorOptions,
  parseEnv,
  remainingMs,
  toIsoTime,
} from '@colonnade/contracts';
import type { EstateStore, PillarVersion } from '@colonnade/estate-store';
import { valuesEqualWithKeyOrder } from '@colonnade/value';
import { isMarker, valueToOutline } from '@colonnade/value/outline';
import {
  createUnacknowledgedEmergencyReader,
  readEmergencyIds,
  requireAcknowledgedBeforePurge,
} from '../approvals/emergencies.ts';
import { createPastTargetLocator } from '../auth/past-targets.ts';
import { createPermissionFilter, requirePermissionOn } from '../auth/rights.ts';
import { withReasons } from '../estate/audit-annotations.ts';
import { toDisplayContent, toDisplayValue, toOutlineFields } from '../estate/view-fields.ts';
import { diffValues } from '../history/diff.ts';
import { buildEtag, checkIfMatch } from '../http/etag.ts';
import { encodeCursor, fillPage, parseFilteredPageOptions } from '../http/pagination.ts';
import { implement, type Route } from '../http/route.ts';
import { formatMinionKey } from '../minions/reach.ts';
import type { RouteDeps } from './deps.ts';
import { requireDeletable } from './pillars.ts';

/** The part of a request's time budget that is reserved for sending the response. */
const RESPONSE_RESERVE_MS = 500;

/** Routes that list, compare and purge the versions of pillars, including deleted ones. */
export function versionRoutes({ estate, retention }: RouteDeps): readonly Route[] {
  const readEmergencies = createUnacknowledgedEmergencyReader(estate);
  const buildVersionViews = async (versions: readonly PillarVersion[]) => {
    const emergencies = await readEmergencyIds(estate.store, versions);
    const views = versions.map((version) => ({
      ...toVersionView(version),
      emergency: emergencies.get(version.tick),
    }));
    return await withReasons(estate.store, views);
  };
  return [
    implement('GET /pillars/:pid/versions', async ({ principal, permission, params: { pid }, query }) => {
      const isVisible = await createPermissionFilter(principal, permission);
      const pastTargets = createPastTargetLocator(estate.store, principal);
      const { after, ...pageOptions } = parseFilteredPageOptions(query, principal.access);
      const { rows, next } = await fillPage(
        { after: parseCursorTick(after), ...pageOptions },
        (page) => readVersions(estate.store, pid, { ...page, newestFirst: query.order === 'newest' }),
        async (version) => isVisible(await pastTargets.locateVersion(version)),
        ({ tick }) => tick,
        toDisplayContent,
      );
      if (rows.length === 0 && after === undefined) throw pillarNotFoundError();
      const items = await buildVersionViews(rows);
      return { body: { items, next_cursor: encodeCursor(next?.toString()) } };
    }),
    implement('GET /pillars/:pid/versions/:tick', async ({ principal, permission, params }) => {
      const version = await estate.store.getVersion(params.pid, Number(params.tick));
      if (version === undefined) throw new ColonnadeError('not_found', 'there is no such version');
      const pastTargets = createPastTargetLocator(estate.store, principal);
      await requirePermissionOn(principal, permission, await pastTargets.locateVersion(version));
      return { body: (await buildVersionViews([version]))[0] };
    }),
    implement('GET /pillars/:pid/diff', async ({ principal, permission, params, query }) => {
      const newest = await estate.store.getVersion(params.pid);
      if (newest === undefined) throw pillarNotFoundError();
      const find = (tick: string, field: string) =>
        requirePillarVersion(estate.store, newest.pid, Number(tick), field);
      const to = query.to === undefined ? newest : await find(query.to, 'to');
      const from =
        query.from === undefined
          ? ((await estate.store.getVersionBefore(to.pid, to.tick)) ?? to)
          : await find(query.from, 'from');
      const pastTargets = createPastTargetLocator(estate.store, principal);
      for (const version of [from, to])
        await requirePermissionOn(principal, permission, await pastTargets.locateVersion(version));
      const moved_with_minion = (await hasMovedWithMinion(estate.store, from, to)) || undefined;
      return { body: { ...toDiffView(from, to), moved_with_minion } };
    }),
    // Purges old values that should never have been stored unencrypted. The current value stays, so there is no event.
    implement('POST /pillars/:pid/purge-history', async ({ actor, params: { pid } }) => {
      requireAcknowledgedBeforePurge(pid, await readEmergencies());
      const mutations = [{ kind: 'pillar.purgeHistory', pid }] as const;
      await estate.submit({ door: 'settings', actor, mutations });
      return {};
    }),
    // This cannot be undone. On SQLite, the file is rewritten before the response is sent.
    implement('POST /pillars/:pid/purge', async ({ principal, actor, params: { pid }, conditions }) => {
      const last = await estate.store.getVersion(pid);
      if (last === undefined) throw pillarNotFoundError();
      const pillar = await estate.store.getPillar(pid);
      if (pillar !== undefined) {
        await requireDeletable(estate, principal, pillar);
        checkIfMatch(conditions, buildEtag(pid, await estate.incarnation(), pillar.tick));
      }
      if (actor.way !== 'propose') requireAcknowledgedBeforePurge(pid, await readEmergencies());
      await estate.submit({
        door: 'pillar',
        actor,
        mutations: [{ kind: 'pillar.purge', pid, expectTick: last.tick }],
      });
      return {};
    }),
    implement('GET /history/deleted', async ({ principal, permission, query }) => {
      const isVisible = await createPermissionFilter(principal, permission);
      const pastTargets = createPastTargetLocator(estate.store, principal);
      const { rows, next } = await fillPage<PillarVersion, string>(
        parseFilteredPageOptions(query, principal.access),
        (page) => estate.store.listDeleted({ name: query.name }, page),
        async (version) => isVisible(await pastTargets.locateVersion(version)),
        ({ pid }) => pid,
        toDisplayContent,
      );
      const items = rows.map((version) => ({ ...toVersionView(version), pid: version.pid }));
      return { body: { items, next_cursor: encodeCursor(next) } };
    }),
    implement('GET /history/retention', async () => {
      const { keepVersions, keepDays, runMs } = retention.settings;
      return { body: { keep_versions: keepVersions ?? null, keep_days: keepDays ?? null, run_ms: runMs } };
    }),
    implement('POST /history/retention', async ({ principal, query, call }) => {
      const budgetMs = Math.max(0, remainingMs(call) - RESPONSE_RESERVE_MS);
      return { body: await retention.run(budgetMs, principal.sub, query.trust_date === 'true') };
    }),
  ];
}

/** Only a minion's rename or move deletes it in the same tick in which its pillars move. */
async function hasMovedWithMinion(
  store: Pick<EstateStore, 'readStates'>,
  from: PillarVersion,
  to: PillarVersion,
): Promise<boolean> {
  const env = parseEnv(from.pillarenv);
  if (to.op !== 'move' || env.kind !== 'minion') return false;
  const states = await store.readStates('minions', formatMinionKey({ master: env.master, id: env.minionId }));
  return states.some(({ end }) => end?.isDeleted && end.tick === to.tick);
}

function pillarNotFoundError(): ColonnadeError {
  return new ColonnadeError('not_found', 'there is no such pillar', missingRecordErrorOptions('pillar'));
}

async function readVersions(
  store: Pick<EstateStore, 'listVersions'>,
  pid: string,
  page: { after: number | undefined; limit: number; newestFirst: boolean },
) {
  // Fetch one extra row to find out whether there is a next page.
  const versions = await store.listVersions(pid, { ...page, limit: page.limit + 1 });
  const rows = versions.slice(0, page.limit);
  return { rows, next: versions.length > page.limit ? rows.at(-1)?.tick : undefined };
}

function parseCursorTick(after: string | undefined): number | undefined {
  if (after === undefined) return undefined;
  if (/^[1-9][0-9]{0,14}$/u.test(after)) return Number(after);
  throw new ColonnadeError(
    'unprocessable',
    'cursor: does not belong to this list; start from the first page',
    { field: 'cursor' },
  );
}

/** @throws ColonnadeError `unprocessable` if the version never existed or retention has removed it */
export async function requirePillarVersion(
  store: Pick<EstateStore, 'getVersion'>,
  pid: string,
  tick: number,
  field: string,
): Promise<PillarVersion> {
  const version = await store.getVersion(pid, tick);
  if (version !== undefined) return version;
  throw new ColonnadeError('unprocessable', `${field}: the pillar has no version with this clock`, { field });
}

/** Formats a version for a response, with secrets masked and a purged value as null. */
export function toVersionView(version: PillarVersion) {
  return {
    op: version.op,
    tgt_type: version.tgtType,
    tgt_id: version.tgtId,
    pillarenv: version.pillarenv,
    name: version.name,
    value: version.purged ? null : toDisplayValue(version),
    is_secret: version.isSecret,
    ...toOutlineFields(version),
    purged: version.purged,
    by: version.updatedBy,
    at: toIsoTime(version.updatedAtMs),
    clock: version.tick,
  };
}

/**
 * For a secret, the diff says only whether the ciphertext is the same. A re-encrypted value counts as changed, because
 * comparing plaintexts would let a caller guess them.
 */
function toDiffView(from: PillarVersion, to: PillarVersion) {
  const { value: _from, outline: earlier, ...before } = toVersionView(from);
  const { value: _to, outline: later, ...after } = toVersionView(to);
  const versions = { pid: from.pid, from: before, to: after };
  if (from.tick !== to.tick && (from.purged || to.purged))
    return { ...versions, value_changed: null, changes: [], changes_more: false };
  const isSame = from.isSecret === to.isSecret && valuesEqualWithKeyOrder(from.value, to.value);
  if (isSame || isWholeSecret(from) || isWholeSecret(to))
    return { ...versions, value_changed: !isSame, changes: [], changes_more: false };
  const { changes, more } =
    from.isSecret || to.isSecret
      ? diffValues(
          from.isSecret ? (earlier ?? null) : valueToOutline(from.value),
          to.isSecret ? (later ?? null) : valueToOutline(to.value),
          isMarker,
        )
      : diffValues(from.value, to.value);
  return { ...versions, value_changed: true, changes, changes_more: more };
}
