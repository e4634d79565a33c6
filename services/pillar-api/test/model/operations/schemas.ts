import { need } from '../run.ts';
import { chooseCollection } from './collections.ts';
import { defineOperation, IF_MATCH, ifExists } from './operation.ts';

const toParams = (id: string) => ({ id: `collection:${id}:port` });

export const SCHEMA_OPERATIONS = {
  setSchema: defineOperation<{ id: string; maximum: number }>({
    routes: ['PUT /schemas/:id'],
    weight: 3,
    choose: (chooser) => ({ id: chooseCollection(chooser), maximum: 85 + chooser.below(15) }),
    change(estate, { id, maximum }) {
      estate.schemas[id] = need(id in estate.collections && { maximum });
    },
    perform: ({ id, maximum }, { run, write }) =>
      write({
        route: 'PUT /schemas/:id',
        params: toParams(id),
        headers: ifExists(run.estate.schemas[id]),
        body: { schema: { type: 'integer', maximum } },
      }),
  }),
  deleteSchema: defineOperation<{ id: string }>({
    routes: ['DELETE /schemas/:id'],
    weight: 1.5,
    choose: ({ estate, one }) => ({ id: one(Object.keys(estate.schemas)) }),
    change: (estate, { id }) => void (need(estate.schemas[id]) && delete estate.schemas[id]),
    perform: ({ id }, { write }) =>
      write({ route: 'DELETE /schemas/:id', params: toParams(id), headers: IF_MATCH }),
  }),
};
