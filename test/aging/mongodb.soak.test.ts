import { test } from 'node:test';
import { buildStoreEnv, generateDatabaseName, skipWithoutMongod } from '../support/mongo.ts';
import { startReplicaSet } from '../support/replica-set.ts';
import { ageThreeYears } from './age-three-years.ts';

const skip = await skipWithoutMongod();

test('following the advice of health keeps an installation on MongoDB working for three years', {
  skip,
}, async (t) => {
  await using mongo = await startReplicaSet({ members: 1 });
  await ageThreeYears(t, { env: buildStoreEnv(mongo, generateDatabaseName()) });
});
