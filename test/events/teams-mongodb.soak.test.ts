import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { defineTeamServiceTests } from './teams-suite.ts';

describe("a team's services, on MongoDB", { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  defineTeamServiceTests(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
