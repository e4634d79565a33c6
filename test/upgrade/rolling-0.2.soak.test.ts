import { RELEASES } from '@colonnade/test-support/releases';
import { testRollingUpgrade } from './rolling.ts';

testRollingUpgrade(RELEASES['0.2'], 'sqlite');
testRollingUpgrade(RELEASES['0.2'], 'mongo');
