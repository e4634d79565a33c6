import { after, describe } from 'node:test';
import { mongoForTests, skipWithoutMongo, storeEnv } from '../../../test/support/mongo.ts';
import { testProposals } from './proposals-suite.ts';

describe('approvals and the life cycle of proposals, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  testProposals(async () => {
    const mongo = resources.use(await mongoForTests());
    return storeEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
