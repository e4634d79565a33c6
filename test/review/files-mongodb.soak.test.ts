import { after, describe } from 'node:test';
import { mongoForTests, skipWithoutMongo, storeEnv } from '../support/mongo.ts';
import { testFiles } from './files-suite.ts';

describe('the estate as files, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  testFiles(async () => {
    const mongo = resources.use(await mongoForTests());
    return storeEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
