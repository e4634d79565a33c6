import { getAddress, listHosts, listPillarsIn, putPillar } from '../estate.ts';
import { need } from '../run.ts';
import { chooseCollection } from './collections.ts';
import { splitKey } from './minions.ts';
import { ADMIN_ONLY, defineOperation, IF_MATCH } from './operation.ts';

const MAX_TASKS = 3;

type Targets = { minions: string[]; collections: string[] };

export const TASK_OPERATIONS = {
  createTemplate: defineOperation<object>({
    routes: ['POST /tasks/templates'],
    weight: 0,
    choose: () => ({}),
    users: ADMIN_ONLY,
    perform: (_, { write }) =>
      write({
        route: 'POST /tasks/templates',
        body: { id: 'deploy', name: 'Deploy', schema: { type: 'object' } },
      }),
  }),
  createTask: defineOperation<Targets & { host: string; key: string }>({
    routes: ['POST /tasks'],
    weight: 3,
    choose(chooser) {
      const { estate, chance, one, unique } = chooser;
      need(Object.keys(estate.tasks).length < MAX_TASKS);
      const targets = chance(0.3)
        ? { minions: [one(listHosts(estate))], collections: [] }
        : { minions: [], collections: [chooseCollection(chooser)] };
      return { ...targets, host: unique('h'), key: unique('s') };
    },
    change(estate, { minions, collections, host, key }, { n }) {
      estate.tasks[`t${n}`] = { minions, collections, heirs: collections, isLive: true };
      const fields = { scope: `task t${n}`, hidden: false };
      putPillar(estate, { ...fields, id: `p${n}host`, name: 'host', value: host, isWhole: false });
      putPillar(estate, { ...fields, id: `p${n}key`, name: 'key', value: { '!secret': key }, isWhole: true });
    },
    async perform({ minions, collections, host, key }, { run, step, write }) {
      const body = {
        tpl_id: 'deploy',
        minions: minions.map(splitKey).map(({ master, id }) => ({ master, minion_id: id })),
        collections,
        pillars: [
          { name: 'host', value: host },
          { name: 'key', value: key, is_secret: true },
        ],
      };
      const response = await write({ route: 'POST /tasks', body });
      if (response.status < 300) run.taskIds.set(`t${step.n}`, response.body.id);
      return response;
    },
  }),
  endTask: defineOperation<{ task: string }>({
    routes: ['POST /tasks/:task_id/state'],
    weight: 1.5,
    choose: ({ estate, one }) => ({
      task: one(Object.keys(estate.tasks).filter((task) => estate.tasks[task]?.isLive)),
    }),
    change(estate, { task }) {
      estate.tasks[task] = { ...need(estate.tasks[task]), isLive: false };
    },
    perform: ({ task }, { run, write }) =>
      write({
        route: 'POST /tasks/:task_id/state',
        params: { task_id: need(run.taskIds.get(task)) },
        body: { state: 'cancelled' },
      }),
  }),
  deleteTask: defineOperation<{ task: string }>({
    routes: ['DELETE /tasks/:task_id'],
    weight: 3,
    choose: ({ estate, one }) => ({
      task: one(Object.keys(estate.tasks).filter((task) => !estate.tasks[task]?.isLive)),
    }),
    change(estate, { task }) {
      need(estate.tasks[task]);
      for (const pillar of listPillarsIn(estate, `task ${task}`)) delete estate.pillars[getAddress(pillar)];
      delete estate.tasks[task];
    },
    perform: ({ task }, { run, write }) =>
      write({
        route: 'DELETE /tasks/:task_id',
        params: { task_id: need(run.taskIds.get(task)) },
        headers: IF_MATCH,
      }),
  }),
};
