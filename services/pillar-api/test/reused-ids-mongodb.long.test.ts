import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '../../../test/support/mongo.ts';
import { testReusedIds } from './reused-ids-suite.ts';

describe('reusing the ID of a deleted collection, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const owned = new AsyncDisposableStack();
  testReusedIds(async () => {
    const mongo = owned.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => owned.disposeAsync());
});
