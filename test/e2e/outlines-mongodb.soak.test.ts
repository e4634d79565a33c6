import { after, describe } from 'node:test';
import { mongoForTests, skipWithoutMongo, storeEnv } from '../support/mongo.ts';
import { testOutlines } from './outlines-suite.ts';

describe('outlines on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const owned = new AsyncDisposableStack();
  testOutlines(async () => {
    const mongo = owned.use(await mongoForTests());
    return storeEnv(mongo, mongo.freshDatabase());
  });
  after(() => owned.disposeAsync());
});
