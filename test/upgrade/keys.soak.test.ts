import { testKeyCompatibility } from './keys.ts';
import { RELEASES } from './release.ts';

testKeyCompatibility(RELEASES['0.3']);
testKeyCompatibility(RELEASES['0.4']);
