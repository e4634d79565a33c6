import { testSustainedFaults } from './health.ts';

testSustainedFaults([{ kind: 'obstruct', target: 'inventory' }]);
