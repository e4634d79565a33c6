import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { testKeyCompatibility } from './keys.ts';

testKeyCompatibility(LAST_RELEASE);
