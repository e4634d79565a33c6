import { RELEASES } from '../support/releases.ts';
import { testKeyCompatibility } from './keys.ts';

testKeyCompatibility(RELEASES['0.3']);
testKeyCompatibility(RELEASES['0.4']);
