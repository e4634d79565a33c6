import { RELEASES } from '../support/releases.ts';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(RELEASES['0.3'], 'sqlite');
testRollingUpgrade(RELEASES['0.3'], 'mongo');
