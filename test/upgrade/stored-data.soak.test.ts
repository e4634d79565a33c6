import { RELEASES } from '@colonnade/test-support/releases';
import { testStoredData } from './stored-data.ts';

testStoredData(RELEASES['0.3']);
testStoredData(RELEASES['0.4']);
testStoredData(RELEASES['0.5']);
