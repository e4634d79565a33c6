import { testFullEstate, testPlainEstate } from './stored-data.ts';

testFullEstate('0.7', 'SQLite');
testPlainEstate('0.7', 'SQLite');
