import { after, describe } from 'node:test';
import { mongoForTests, skipWithoutMongo, storeEnv } from '../support/mongo.ts';
import { testFiles } from './files-suite.ts';

describe('the estate as files, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const owned = new AsyncDisposableStack();
  testFiles(async () => {
    const mongo = owned.use(await mongoForTests());
    return storeEnv(mongo, mongo.freshDatabase());
  });
  after(() => owned.disposeAsync());
});
