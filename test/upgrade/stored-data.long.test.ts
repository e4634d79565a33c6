import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { testStoredData } from './stored-data.ts';

testStoredData(LAST_RELEASE);
