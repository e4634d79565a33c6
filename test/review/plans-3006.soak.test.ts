import { testPlans } from './plans-suite.ts';

await testPlans('3006', 'MongoDB');
