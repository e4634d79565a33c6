import {
  type Estate,
  getAddress,
  listChangedKeys,
  listPillarsIn,
  listSecrets,
  mapMarkers,
  type Pillar,
  parseScope,
  putPillar,
} from '../estate.ts';
import { need, type Run } from '../run.ts';
import { choosePillar } from './contents.ts';
import { ADMIN_ONLY, defineOperation, ifExists } from './operation.ts';
import { getPid, writeToPillar } from './pillars.ts';

/** A version, by the step that wrote it. */
type AtVersion = { pillar: string; step: number };

function findVersion({ versions, stored }: Run, { pillar, step }: AtVersion) {
  const version = need(versions.find((other) => other.n === step && getAddress(other.pillar) === pillar));
  const [liveAddress] = [...stored].find(([, { pid }]) => pid === version.pid) ?? [];
  return { version, liveAddress, last: need(versions.findLast(({ pid }) => pid === version.pid)) };
}

const hasScope = ({ estate }: Run, scope: string) =>
  !/^(?:collection|minion|task) /u.test(scope) ||
  scope.replace(/^\w+ /u, '') in { ...estate.collections, ...estate.minions };

/** Returns the last step that deleted or renamed the scope's minion, if there was one. */
export function findDeparture({ snapshots }: Run, scope: string): number | undefined {
  const { kind, id } = parseScope(scope);
  if (kind !== 'minion') return undefined;
  const has = (snapshot?: { estate: Estate }) => snapshot !== undefined && id in snapshot.estate.minions;
  return [...snapshots].findLast(([, now], index, all) => !has(now) && has(all[index - 1]?.[1]))?.[0];
}

/** A value from before a minion left its name is generated again, unless the pillar has held it since. */
function renewOutlived(run: Run, pid: string | undefined, pillar: Pillar, n: number): Pillar {
  const departure = findDeparture(run, pillar.scope);
  if (departure === undefined) return pillar;
  const later = run.versions.filter((version) => version.pid === pid && version.n > departure);
  const held = later.flatMap((version) => listSecrets(version.pillar)).map(({ text }) => text);
  const value = mapMarkers(pillar.value, ({ tag, text }) => ({
    [tag]: tag === '!generate' && !held.includes(text) ? `${text}r${n}` : text,
  }));
  return { ...pillar, value };
}

export const HISTORY_OPERATIONS = {
  restorePillar: defineOperation<AtVersion>({
    routes: ['POST /pillars/:pid/restore'],
    weight: 4,
    checksReferences: true,
    choose({ run, one }) {
      const current = new Set([...run.stored.values()].map(({ pid, tick }) => pid + tick));
      const { pillar, n } = one(
        run.versions.filter(
          ({ pid, tick, pillar }) => !current.has(pid + tick) && hasScope(run, pillar.scope),
        ),
      );
      return { pillar: getAddress(pillar), step: n };
    },
    change(estate, args, { run, n }) {
      const { version, liveAddress, last } = findVersion(run, args);
      const { id, scope, name } = last.pillar;
      need(liveAddress !== undefined || !(getAddress(last.pillar) in estate.pillars));
      putPillar(estate, renewOutlived(run, version.pid, { ...version.pillar, id, scope, name }, n));
    },
    perform(args, { run, write }) {
      const { version, liveAddress } = findVersion(run, args);
      const params = { pid: version.pid };
      const body = { tick: version.tick };
      return write({ route: 'POST /pillars/:pid/restore', params, body, headers: ifExists(liveAddress) });
    },
  }),
  restoreScope: defineOperation<{ scope: string; step: number }>({
    routes: ['POST /scopes/restore'],
    weight: 3,
    checksReferences: true,
    choose({ run, estate, one }) {
      const scope = one(
        [...new Set(run.versions.map(({ pillar }) => pillar.scope))].filter((candidate) =>
          hasScope(run, candidate),
        ),
      );
      const differs = (address: string) => address.startsWith(`${scope} `);
      const earlier = [...run.snapshots].filter(([, past]) =>
        listChangedKeys(past.estate.pillars, estate.pillars).some(differs),
      );
      return { scope, step: one(earlier.slice(-12))[0] };
    },
    users: () => ['admin', 'editor', 'editor'],
    change(estate, { scope, step }, { run, n }) {
      for (const pillar of listPillarsIn(estate, scope)) delete estate.pillars[getAddress(pillar)];
      const past = need(run.snapshots.get(step));
      for (const pillar of listPillarsIn(past.estate, scope)) {
        const pid = past.stored.get(getAddress(pillar))?.pid;
        const { id } = need(run.versions.findLast((version) => version.pid === pid)).pillar;
        if (!(id in estate.purged)) putPillar(estate, renewOutlived(run, pid, { ...pillar, id }, n));
      }
    },
    async perform({ scope, step }, { run, read, write }) {
      const { pillarenv } = need(run.versions.findLast(({ pillar }) => pillar.scope === scope));
      const body = { pillarenv, at: need(run.snapshots.get(step)).tick };
      const preview = await read({ route: 'POST /scopes/restore', body: { ...body, dry_run: true } });
      if (preview.status !== 200) return preview;
      return await write({ route: 'POST /scopes/restore', body, headers: { 'if-match': preview.body.etag } });
    },
  }),
  purgeHistory: defineOperation<{ pillar: string }>({
    routes: ['POST /pillars/:pid/purge-history'],
    weight: 0.3,
    choose: (chooser) => ({ pillar: choosePillar(chooser) }),
    users: ADMIN_ONLY,
    perform({ pillar }, { run, write }) {
      // A revert could no longer bring back the earlier secrets.
      for (const commit of run.commits.values()) if (commit.edit?.address === pillar) commit.edit = undefined;
      return write({ route: 'POST /pillars/:pid/purge-history', params: { pid: getPid(run, pillar) } });
    },
  }),
  purgePillar: defineOperation<{ pillar: string }>({
    routes: ['POST /pillars/:pid/purge'],
    weight: 0.3,
    checksReferences: true,
    choose: (chooser) => ({ pillar: choosePillar(chooser, (content) => listSecrets(content).length > 0) }),
    users: ADMIN_ONLY,
    change(estate, { pillar }) {
      estate.purged[need(estate.pillars[pillar]).id] = true;
      delete estate.pillars[pillar];
    },
    perform: ({ pillar }, performer) => writeToPillar(performer, 'POST /pillars/:pid/purge', pillar),
  }),
  /** Neither may change what anyone gets, now or after a restore. */
  changeKey: defineOperation<{ action: string }>({
    routes: ['POST /keys/:name/rotate', 'POST /keys/:name/rewrap'],
    weight: 0.5,
    choose: ({ pick }) => ({ action: pick(['rotate', 'rewrap']) }),
    users: ADMIN_ONLY,
    perform: ({ action }, { write }) =>
      write({ route: `POST /keys/:name/${action}`, params: { name: 'pillars' } }),
  }),
};
