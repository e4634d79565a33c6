import { testLostState } from './suite.ts';

testLostState('streams');
