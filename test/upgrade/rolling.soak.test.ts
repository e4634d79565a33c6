import { LAST_RELEASE } from './release.ts';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(LAST_RELEASE, 'mongo');
