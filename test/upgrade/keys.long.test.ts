import { testKeyCompatibility } from './keys.ts';
import { LAST_RELEASE } from './release.ts';

testKeyCompatibility(LAST_RELEASE);
