import { RELEASES } from '@colonnade/test-support/releases';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(RELEASES['0.4'], 'sqlite');
testRollingUpgrade(RELEASES['0.4'], 'mongo');
