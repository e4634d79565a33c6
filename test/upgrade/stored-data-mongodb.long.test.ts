import { testFullEstate, testPlainEstate } from './stored-data.ts';

testFullEstate('0.7', 'MongoDB');
testPlainEstate('0.7', 'MongoDB');
