import { LAST_RELEASE } from '../support/releases.ts';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(LAST_RELEASE, 'sqlite');
