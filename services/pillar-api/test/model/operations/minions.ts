import { ENVS, type Estate, getAddress, listHosts, listPillarsIn, putPillar } from '../estate.ts';
import { need } from '../run.ts';
import { chooseCollection, SITES } from './collections.ts';
import { ADMIN_ONLY, type Chooser, defineOperation, IF_MATCH, ifExists } from './operation.ts';

const KEYS = [
  'm1/web-1',
  'm1/web-2',
  'm1/web-3',
  'm1/db-1',
  'm1/db-2',
  'm1/db-3',
  'm2/web-1',
  'm2/db-1',
  'm1/mail-1',
];
const MIN_MINIONS = 4;
const MAX_MINIONS = 5;
const MINION = '/masters/:master/minions/:id';

type AtMinion = { minion: string };
export type Memberships = AtMinion & { collections: string[] };

export function splitKey(key: string): { master: string; id: string } {
  const [master = '', id = ''] = key.split('/');
  return { master, id };
}

const chooseMinion = ({ estate, one }: Chooser) => one(listHosts(estate));
const chooseFreeKey = ({ estate, one }: Chooser) => one(KEYS.filter((key) => !(key in estate.minions)));
const prepareGrains = ({ minion }: AtMinion, { estate, pick }: Chooser) =>
  minion in estate.sites ? [] : [{ kind: 'sendGrains', args: { minion, site: pick(SITES) } }];

export function chooseMemberships(chooser: Chooser, minion = chooseMinion(chooser)): Memberships {
  const team = splitKey(minion).id.replace(/-.*/u, '');
  const own = team in chooser.estate.collections && chooser.chance(0.5) ? [team] : [];
  const others = Array.from({ length: chooser.pick([0, 1, 1, 2]) }, () => chooseCollection(chooser));
  return { minion, collections: [...new Set([...own, ...others])] };
}

export function setMemberships(estate: Estate, { minion, collections }: Memberships): void {
  need(collections.every((id) => id in estate.collections));
  estate.minions[minion] = { collections };
}

export const MINION_OPERATIONS = {
  setMemberships: defineOperation<Memberships>({
    routes: [`PUT ${MINION}`],
    weight: 6,
    choose(chooser) {
      const isNew = listHosts(chooser.estate).length < MAX_MINIONS && chooser.chance(0.3);
      return chooseMemberships(chooser, isNew ? chooseFreeKey(chooser) : undefined);
    },
    prepare: prepareGrains,
    change: setMemberships,
    perform: ({ minion, collections }, { run, write }) =>
      write({
        route: `PUT ${MINION}`,
        params: splitKey(minion),
        headers: ifExists(run.estate.minions[minion]),
        body: { collections },
      }),
  }),
  moveMinion: defineOperation<AtMinion & { to: string }>({
    routes: [`POST ${MINION}/move`],
    weight: 2,
    choose: (chooser) => ({ minion: chooseMinion(chooser), to: chooseFreeKey(chooser) }),
    change(estate, { minion, to }) {
      estate.minions[to] = need(!(to in estate.minions) && estate.minions[minion]);
      const site = estate.sites[to] ?? estate.sites[minion];
      if (site !== undefined) estate.sites[to] = site;
      for (const pillar of listPillarsIn(estate, `minion ${minion}`)) {
        delete estate.pillars[getAddress(pillar)];
        putPillar(estate, { ...pillar, scope: `minion ${to}` });
      }
      delete estate.minions[minion];
      delete estate.sites[minion];
    },
    perform: ({ minion, to }, { write }) =>
      write({
        route: `POST ${MINION}/move`,
        params: splitKey(minion),
        headers: IF_MATCH,
        body: splitKey(to),
      }),
  }),
  deleteMinion: defineOperation<AtMinion>({
    routes: [`DELETE ${MINION}`],
    weight: 1.5,
    choose: ({ estate, one }) => ({
      minion: one(listHosts(estate).filter((_, __, keys) => keys.length >= MIN_MINIONS)),
    }),
    // Sometimes a pillar stays, so that the store is the one to refuse.
    prepare: ({ minion }, { estate, chance }) =>
      listPillarsIn(estate, `minion ${minion}`)
        .filter(() => chance(0.8))
        .map((pillar) => ({ kind: 'deletePillar', args: { pillar: getAddress(pillar) } })),
    change(estate, { minion }) {
      need(estate.minions[minion]);
      delete estate.minions[minion];
      delete estate.sites[minion];
    },
    perform: ({ minion }, { write }) =>
      write({ route: `DELETE ${MINION}`, params: splitKey(minion), headers: IF_MATCH }),
  }),
  sendGrains: defineOperation<AtMinion & { site: string }>({
    routes: ['POST /inventories'],
    weight: 4,
    choose(chooser) {
      const minion = chooseMinion(chooser);
      return { minion, site: chooser.one(SITES.filter((site) => site !== chooser.estate.sites[minion])) };
    },
    users: () => ['admin', 'editor'],
    change(estate, { minion, site }) {
      estate.sites[minion] = site;
    },
    perform({ minion, site }, { write }) {
      const { master, id } = splitKey(minion);
      return write({
        route: 'POST /inventories',
        body: { master, minion_id: id, properties: { grains: { site } } },
      });
    },
  }),
  deleteGrains: defineOperation<AtMinion>({
    routes: [`DELETE ${MINION}/inventory`],
    weight: 0.5,
    // A minion's inventory can be deleted only along with the minion.
    choose: (chooser) => ({ minion: chooseFreeKey(chooser) }),
    prepare: prepareGrains,
    users: () => ['admin', 'editor'],
    change: (estate, { minion }) => void (need(estate.sites[minion]) && delete estate.sites[minion]),
    perform: ({ minion }, { write }) =>
      write({ route: `DELETE ${MINION}/inventory`, params: splitKey(minion), headers: IF_MATCH }),
  }),
  setEnvironments: defineOperation<{ id: string; envs: string[] }>({
    routes: ['PUT /masters/:id'],
    weight: 1.5,
    choose({ estate, one }) {
      const [id, { envs }] = one(Object.entries(estate.masters));
      const choices = [[], ENVS, ENVS, ENVS, ...ENVS.map((env) => [env])];
      return { id, envs: one(choices.filter((other) => String(other) !== String(envs))) };
    },
    users: ADMIN_ONLY,
    change(estate, { id, envs }) {
      estate.masters[id] = { envs };
    },
    perform: ({ id, envs }, { write }) =>
      write({
        route: 'PUT /masters/:id',
        params: { id },
        headers: IF_MATCH,
        body: { envs, on_unknown_minion: 'register' },
      }),
  }),
};
