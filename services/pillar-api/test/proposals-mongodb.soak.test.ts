import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { defineProposalTests } from './proposals-suite.ts';

describe('approvals and the life cycle of proposals, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  defineProposalTests(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
