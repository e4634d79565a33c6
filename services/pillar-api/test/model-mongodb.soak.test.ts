import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { defineModelTest } from './model/suite.ts';

describe('the model, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  let mongo: Awaited<ReturnType<typeof startTestMongo>> | undefined;
  defineModelTest(1200, async () => {
    mongo ??= resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
