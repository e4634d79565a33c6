import { LAST_RELEASE, OLDEST_RELEASE } from './release.ts';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(LAST_RELEASE, 'mongo');
testRollingUpgrade(OLDEST_RELEASE, 'sqlite');
testRollingUpgrade(OLDEST_RELEASE, 'mongo');
