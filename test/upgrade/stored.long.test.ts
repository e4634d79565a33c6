import { LAST_RELEASE } from './release.ts';
import { testStoredData } from './stored.ts';

testStoredData(LAST_RELEASE);
