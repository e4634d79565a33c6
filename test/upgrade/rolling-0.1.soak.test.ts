import { RELEASES } from '../support/releases.ts';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(RELEASES['0.1'], 'sqlite');
testRollingUpgrade(RELEASES['0.1'], 'mongo');
