import assert from 'node:assert/strict';
import { getAddress, listPillarsIn, toServiceKey } from '../estate.ts';
import { need } from '../run.ts';
import { findOwner, type User } from '../users.ts';
import { chooseCollection } from './collections.ts';
import { setMemberships } from './minions.ts';
import { ADMIN_ONLY, type Chooser, defineOperation, IF_MATCH } from './operation.ts';

export const SERVICES = ['web-app', 'db-app'];

type AtService = { id: string };

const chooseService = ({ estate, one }: Chooser) => ({ id: one(Object.keys(estate.services)) });

export const SERVICE_OPERATIONS = {
  createService: defineOperation<AtService>({
    routes: ['POST /services'],
    weight: 6,
    choose: ({ estate, one }) => ({ id: one(SERVICES.filter((id) => !(id in estate.services))) }),
    users: ADMIN_ONLY,
    change(estate, { id }) {
      estate.services[id] = need(!(id in estate.services) && true);
    },
    perform: ({ id }, { write }) => write({ route: 'POST /services', body: { id, types: [] } }),
  }),
  giveCollections: defineOperation<AtService & { collections: string[] }>({
    routes: ['PUT /services/:id'],
    weight: 6,
    choose(chooser) {
      const collections = Array.from({ length: chooser.pick([0, 1, 1, 1, 2]) }, () =>
        chooseCollection(chooser),
      );
      return { ...chooseService(chooser), collections: [...new Set(collections)] };
    },
    users: ({ id }, { estate }) => [
      'admin',
      'admin',
      findOwner(estate, `minion ${toServiceKey(id)}`) as User,
    ],
    change(estate, { id, collections }) {
      need(estate.services[id]);
      setMemberships(estate, { minion: toServiceKey(id), collections });
    },
    perform: ({ id, collections }, { write }) =>
      write({ route: 'PUT /services/:id', params: { id }, headers: IF_MATCH, body: { collections } }),
  }),
  deleteService: defineOperation<AtService>({
    routes: ['DELETE /services/:id'],
    weight: 0.4,
    choose: chooseService,
    prepare: ({ id }, { estate }) =>
      listPillarsIn(estate, `minion ${toServiceKey(id)}`).map((pillar) => ({
        kind: 'deletePillar',
        args: { pillar: getAddress(pillar) },
      })),
    users: ADMIN_ONLY,
    change(estate, { id }) {
      need(estate.services[id]);
      delete estate.services[id];
      delete estate.minions[toServiceKey(id)];
    },
    perform: ({ id }, { write }) =>
      write({ route: 'DELETE /services/:id', params: { id }, headers: IF_MATCH }),
  }),
  createServiceKey: defineOperation<AtService>({
    routes: ['POST /services/:id/enrolments'],
    weight: 3,
    choose: chooseService,
    users({ id }, { estate, serviceKeys }) {
      if (!serviceKeys.some(({ service, creator }) => service === id && creator === 'admin'))
        return ['admin'];
      const team = findOwner(estate, `minion ${toServiceKey(id)}`) as User;
      return [team, team, team === 'web' ? 'web-editor' : 'both'];
    },
    async perform({ id }, { run, step, write }) {
      need(run.estate.services[id]);
      const response = await write({ route: 'POST /services/:id/enrolments', params: { id } });
      if (response.status >= 300) return response;
      const { status, body } = await run.world.sendWithToken(response.body.token, {
        route: 'POST /identity/enrol',
        body: { secret: 'x'.repeat(32) },
      });
      assert.equal(status, 201, body.detail);
      // A creator's earlier key stays valid, but is no longer tried.
      const others = run.serviceKeys.filter(
        ({ service, creator }) => service !== id || creator !== step.user,
      );
      run.serviceKeys = [...others, { service: id, creator: step.user, key: body.key }];
      return response;
    },
  }),
};
