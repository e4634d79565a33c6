import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(LAST_RELEASE, 'sqlite');
