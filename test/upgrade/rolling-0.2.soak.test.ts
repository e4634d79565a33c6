import { RELEASES } from '../support/releases.ts';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(RELEASES['0.2'], 'sqlite');
testRollingUpgrade(RELEASES['0.2'], 'mongo');
