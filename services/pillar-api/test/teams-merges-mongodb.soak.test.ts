import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { defineTeamMergeTests } from './teams-merges-suite.ts';

describe('what a team sees of merges, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  defineTeamMergeTests(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
