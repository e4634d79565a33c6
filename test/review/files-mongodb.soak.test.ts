import { after, describe } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { testEstateFiles } from './files-suite.ts';

describe('the estate as files, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  testEstateFiles(async () => {
    const mongo = resources.use(await startTestMongo());
    return buildStoreEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
