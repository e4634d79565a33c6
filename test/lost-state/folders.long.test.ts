import { testLostState } from './suite.ts';

testLostState('folders');
