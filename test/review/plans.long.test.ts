import { testPlans } from './plans-suite.ts';

await testPlans('3008', 'SQLite');
