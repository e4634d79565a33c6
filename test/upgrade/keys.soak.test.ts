import { testKeys } from './keys.ts';
import { RELEASES } from './release.ts';

testKeys(RELEASES['0.3']);
testKeys(RELEASES['0.4']);
