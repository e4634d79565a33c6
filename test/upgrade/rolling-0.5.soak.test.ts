import { RELEASES } from '@colonnade/test-support/releases';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(RELEASES['0.5'], 'sqlite');
testRollingUpgrade(RELEASES['0.5'], 'mongo');
