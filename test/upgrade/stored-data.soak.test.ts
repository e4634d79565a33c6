import { testFullEstate, testPlainEstate } from './stored-data.ts';

for (const release of ['0.1', '0.2', '0.3', '0.4', '0.5', '0.6'] as const)
  for (const store of ['SQLite', 'MongoDB'] as const) {
    testFullEstate(release, store);
    testPlainEstate(release, store);
  }

testFullEstate('0.7', 'MongoDB');
testPlainEstate('0.7', 'MongoDB');
