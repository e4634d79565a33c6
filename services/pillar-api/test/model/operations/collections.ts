import { type Estate, getAddress, getBranch, isService, listPillarsIn, type Rule } from '../estate.ts';
import { need } from '../run.ts';
import { TEAMS } from '../users.ts';
import { type Chooser, defineOperation, IF_MATCH } from './operation.ts';

/** The collections that come and go. The others stay where they are. */
const MOVABLE = ['shop', 'pay', 'cache', 'web-prod', 'spare'];
export const SITES = ['north', 'south'];
const RULES: Rule[] = [
  ...SITES.map((pattern): Rule => ({ field: 'properties.grains.site', op: 'glob', pattern })),
  ...TEAMS.map((team): Rule => ({ field: 'minion_id', op: 'glob', pattern: `${team}-*` })),
];

export type Placement = { id: string; parent?: string | undefined };

const listMovable = (estate: Estate) => MOVABLE.filter((id) => id in estate.collections);

export const chooseCollection = ({ estate, pick }: Chooser) => pick([...TEAMS, ...listMovable(estate)]);

function chooseParent({ estate, one }: Chooser, id: string): string {
  // A move matters most if the new parent passes on more than pillars.
  const binding = [
    ...Object.keys({ ...estate.schemas, ...estate.protections }),
    ...Object.values(estate.tasks).flatMap(({ collections }) => collections),
  ].filter((parent) => parent in estate.collections);
  const candidates = [
    'linux',
    ...TEAMS,
    ...TEAMS,
    ...listMovable(estate),
    ...binding,
    ...binding,
    ...binding,
  ];
  const current = estate.collections[id]?.parent;
  return one(candidates.filter((parent) => parent !== current && !getBranch(estate, parent).includes(id)));
}

export function chooseMove(chooser: Chooser): Placement {
  const id = chooser.one(listMovable(chooser.estate));
  return { id, parent: chooseParent(chooser, id) };
}

export function moveCollection(estate: Estate, { id, parent }: Placement): void {
  need(!getBranch(estate, parent).includes(id));
  estate.collections[id] = { ...need(estate.collections[id]), parent };
}

export const COLLECTION_OPERATIONS = {
  createCollection: defineOperation<Placement>({
    routes: ['POST /collections'],
    weight: 8,
    choose(chooser) {
      const id = chooser.one(MOVABLE.filter((candidate) => !(candidate in chooser.estate.collections)));
      return { id, parent: chooseParent(chooser, id) };
    },
    change(estate, { id, parent }) {
      need(!(id in estate.collections) && (parent === undefined || parent in estate.collections));
      estate.collections[id] = { parent };
    },
    perform: ({ id, parent }, { write }) =>
      write({ route: 'POST /collections', body: { id, name: id, parent_id: parent } }),
  }),
  moveCollection: defineOperation<Placement>({
    routes: ['PATCH /collections/:id'],
    weight: 7,
    choose: chooseMove,
    change: moveCollection,
    perform: ({ id, parent }, { write }) =>
      write({
        route: 'PATCH /collections/:id',
        params: { id },
        headers: IF_MATCH,
        body: { parent_id: parent },
      }),
  }),
  deleteCollection: defineOperation<{ id: string }>({
    routes: ['DELETE /collections/:id'],
    weight: 1.5,
    choose({ estate, one }) {
      const parents = Object.values(estate.collections).map(({ parent }) => parent);
      return {
        id: one(listMovable(estate).filter((id) => !parents.includes(id) && !(id in estate.protections))),
      };
    },
    prepare: ({ id }, { estate }) => [
      ...Object.entries(estate.minions)
        .filter(([, { collections }]) => collections.includes(id))
        .map(([minion, membership]) => {
          const collections = membership.collections.filter((other) => other !== id);
          return isService(minion)
            ? { kind: 'giveCollections', args: { id: minion.split('/')[1], collections } }
            : { kind: 'setMemberships', args: { minion, collections } };
        }),
      { kind: 'deleteRule', args: { id } },
      { kind: 'deleteSchema', args: { id } },
      ...listPillarsIn(estate, `collection ${id}`).map((pillar) => ({
        kind: 'deletePillar',
        args: { pillar: getAddress(pillar) },
      })),
    ],
    change(estate, { id }) {
      need(estate.collections[id]);
      const parent = estate.collections[id]?.parent ?? '';
      for (const [label, task] of Object.entries(estate.tasks))
        estate.tasks[label] = { ...task, heirs: task.heirs.map((heir) => (heir === id ? parent : heir)) };
      delete estate.collections[id];
      delete estate.schemas[id];
    },
    perform: ({ id }, { write }) =>
      write({ route: 'DELETE /collections/:id', params: { id }, headers: IF_MATCH }),
  }),
  setRule: defineOperation<{ id: string; rule: Rule }>({
    routes: ['PUT /collections/:id/rule'],
    weight: 1.5,
    choose: ({ estate, one, pick }) => ({ id: one(listMovable(estate)), rule: pick(RULES) }),
    users: () => ['admin', 'editor'],
    change(estate, { id, rule }) {
      estate.collections[id] = { ...need(estate.collections[id]), rule };
    },
    perform: ({ id, rule }, { write }) =>
      write({ route: 'PUT /collections/:id/rule', params: { id }, headers: IF_MATCH, body: rule }),
  }),
  deleteRule: defineOperation<{ id: string }>({
    routes: ['DELETE /collections/:id/rule'],
    weight: 2,
    choose: ({ estate, one }) => ({
      id: one(listMovable(estate).filter((id) => estate.collections[id]?.rule)),
    }),
    users: () => ['admin', 'editor'],
    change(estate, { id }) {
      need(estate.collections[id]?.rule);
      estate.collections[id] = { parent: estate.collections[id]?.parent };
    },
    perform: ({ id }, { write }) =>
      write({ route: 'DELETE /collections/:id/rule', params: { id }, headers: IF_MATCH }),
  }),
};
