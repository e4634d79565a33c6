import { LAST_RELEASE } from '../support/releases.ts';
import { testKeyCompatibility } from './keys.ts';

testKeyCompatibility(LAST_RELEASE);
