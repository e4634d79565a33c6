import { LAST_RELEASE } from '../support/releases.ts';
import { testStoredData } from './stored-data.ts';

testStoredData(LAST_RELEASE);
