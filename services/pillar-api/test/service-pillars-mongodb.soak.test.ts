import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { defineServicePillarTests } from './service-pillars-suite.ts';

describe("a service's pillars, on MongoDB", { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  defineServicePillarTests(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
