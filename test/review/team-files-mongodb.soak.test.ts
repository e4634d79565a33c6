import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { testTeamFiles } from './team-files-suite.ts';

describe("a team's repository, on MongoDB", { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  testTeamFiles(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
