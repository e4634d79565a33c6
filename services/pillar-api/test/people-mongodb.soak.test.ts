import { after, describe } from 'node:test';
import { mongoForTests, skipWithoutMongo, storeEnv } from '../../../test/support/mongo.ts';
import { testPeople } from './people-suite.ts';

describe('people, on MongoDB', { skip: await skipWithoutMongo() }, () => {
  const resources = new AsyncDisposableStack();
  testPeople(async () => {
    const mongo = resources.use(await mongoForTests());
    return storeEnv(mongo, mongo.freshDatabase());
  });
  after(() => resources.disposeAsync());
});
