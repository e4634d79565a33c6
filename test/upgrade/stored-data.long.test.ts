import { LAST_RELEASE } from './release.ts';
import { testStoredData } from './stored-data.ts';

testStoredData(LAST_RELEASE);
