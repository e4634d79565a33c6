import { LAST_RELEASE, RELEASES } from './release.ts';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(LAST_RELEASE, 'mongo');
for (const version of ['0.2', '0.1'] as const) {
  testRollingUpgrade(RELEASES[version], 'sqlite');
  testRollingUpgrade(RELEASES[version], 'mongo');
}
