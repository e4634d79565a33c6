import { testKeys } from './keys.ts';
import { LAST_RELEASE } from './release.ts';

testKeys(LAST_RELEASE);
