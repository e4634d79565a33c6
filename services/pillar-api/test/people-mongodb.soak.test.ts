import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { definePeopleTests } from './people-suite.ts';

describe('people, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  definePeopleTests(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
