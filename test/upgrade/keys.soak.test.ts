import { RELEASES } from '@colonnade/test-support/releases';
import { testKeyCompatibility } from './keys.ts';

testKeyCompatibility(RELEASES['0.3']);
testKeyCompatibility(RELEASES['0.4']);
testKeyCompatibility(RELEASES['0.5']);
testKeyCompatibility(RELEASES['0.6']);
