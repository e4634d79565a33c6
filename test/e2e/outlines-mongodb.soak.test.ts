import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { testOutlines } from './outlines-suite.ts';

describe('outlines on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  testOutlines(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
