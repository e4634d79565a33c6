import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { defineNonInterferenceTests } from './non-interference/suite.ts';

describe("a team can't reach another's records, on MongoDB", { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  defineNonInterferenceTests(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
