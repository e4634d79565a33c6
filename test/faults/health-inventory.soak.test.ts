import { testSustainedFaults } from './sustained-faults.ts';

testSustainedFaults([{ kind: 'obstruct', target: 'inventory' }]);
