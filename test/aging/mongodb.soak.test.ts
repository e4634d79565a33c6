import { test } from 'node:test';
import { buildStoreEnv, generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { ageThreeYears } from './age-three-years.ts';

const skip = await skipWithoutMongod();

test('following the advice of health keeps an installation on MongoDB working for three years', {
  skip,
}, async (t) => {
  await using mongo = await startReplicaSet({ members: 1 });
  await ageThreeYears(t, { env: buildStoreEnv(mongo, generateDatabaseName()) });
});
